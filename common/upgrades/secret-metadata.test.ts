import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planOwnership } from './secret-metadata.ts';

const values = { root: 'correct-horse-battery', short: 'a' };
const PROTECTED = {
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
};

test('patches a Secret so that deployment tools do not prune it, unless it is already protected', () => {
  const labels = { 'applyset.kubernetes.io/part-of': 'applyset-1' };
  assert.deepEqual(planOwnership({ values, annotations: {}, labels }), {
    metadata: { annotations: PROTECTED, labels: { 'applyset.kubernetes.io/part-of': null } },
  });
  assert.equal(planOwnership({ values, annotations: PROTECTED, labels: {} }), undefined);
});

test("protects a Secret of an earlier release from the deletion of Argo CD's Application", () => {
  const key = 'argocd.argoproj.io/sync-options';
  const annotations = { ...PROTECTED, [key]: 'Prune=false' };
  assert.deepEqual(planOwnership({ values, annotations, labels: {} }), {
    metadata: { annotations: { [key]: 'Prune=false,Delete=false' } },
  });
});

test("removes a Secret's last-applied-configuration annotation, and every annotation that reveals a password stored in the Secret", () => {
  const annotations = {
    ...PROTECTED,
    'kubectl.kubernetes.io/last-applied-configuration': '{"data":{"root":"b2xk"}}',
    'example.org/original': '{"data":{"root":"Y29ycmVjdC1ob3JzZS1iYXR0ZXJ5"}}',
    'example.org/note': 'root has correct-horse-battery',
    'example.org/team': 'databases',
  };
  assert.deepEqual(planOwnership({ values, annotations, labels: {} }), {
    metadata: {
      annotations: {
        'kubectl.kubernetes.io/last-applied-configuration': null,
        'example.org/original': null,
        'example.org/note': null,
      },
    },
  });
});
