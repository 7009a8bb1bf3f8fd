import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1Pod } from '@kubernetes/client-node';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { settingsFrom } from '../../common/config/settings.ts';
import { allUseTls, hasPlaintextMember } from './plaintext-pods.ts';

type TlsPod = Pick<V1Pod, 'metadata' | 'spec' | 'status'>;

interface Workload {
  readonly metadata: { readonly name: string };
  readonly spec?: { readonly template?: TlsPod };
}

const READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
const objects = Object.values(manifestsOf(settingsFrom([]))).flat() as unknown as Workload[];

/** A ready pod of the current manifests. */
function podOf(name: string): TlsPod {
  const found = objects.find(({ metadata, spec }) => metadata.name === name && spec?.template);
  assert.ok(found?.spec?.template);
  return { ...found.spec.template, status: READY };
}

const old = (pod: TlsPod): TlsPod => ({ ...pod, spec: { containers: [{ name: 'old' }] } });
const mysql = podOf('mysql');
const web = podOf('web');
const operator = podOf('operator');
const ALL = [mysql, mysql, mysql, web, operator, podOf('edge')];

test('plaintext connections are allowed only if a MySQL pod has no certificate', () => {
  assert.equal(hasPlaintextMember([]), false);
  assert.equal(hasPlaintextMember(ALL), false);
  assert.equal(hasPlaintextMember([old(web)]), false);
  assert.equal(hasPlaintextMember([mysql, old(mysql)]), true);
});

test('the upgrade to TLS is complete when all MySQL pods are ready with certificates, and no client pod without TLS runs', () => {
  assert.equal(allUseTls(ALL), true);
  assert.equal(allUseTls(ALL.slice(1)), false);
  assert.equal(allUseTls([old(mysql), ...ALL.slice(1)]), false);
  assert.equal(allUseTls([{ ...mysql, status: {} }, ...ALL.slice(1)]), false);
  assert.equal(allUseTls([...ALL, old(web)]), false);
  assert.equal(allUseTls([...ALL, old(operator)]), false);
  assert.equal(allUseTls([...ALL, { ...old(web), status: { phase: 'Failed' } }]), true);
});
