import assert from 'node:assert/strict';
import { randomBytes, randomInt } from 'node:crypto';
import { after, before, test } from 'node:test';
import { settingsFrom } from '../../common/config/settings.ts';
import { manifestsOf } from '../synth.ts';
import { kubectl } from './namespace.ts';

interface Workload {
  readonly kind: string;
  readonly spec: object;
}

const LIMIT = { timeout: 60_000 };

/** The namespace and the NodePort are random, to avoid collisions with other installations. */
const namespace = `holdfast-test-${randomBytes(3).toString('hex')}`;
const settings = settingsFrom([{ namespace, edge: { nodePort: randomInt(31_000, 32_700) } }]);
const files = manifestsOf(settings);
const first = ['00-namespace.yaml', '10-accounts.yaml'].flatMap(
  (name) => files[name] ?? assert.fail(`no ${name}`),
);

before(() => void kubectl(['apply', '-f', '-'], first), LIMIT);
after(() => void kubectl(['delete', '--wait=false', '-f', '-'], files['00-namespace.yaml']), LIMIT);

test('an API server accepts every manifest without a warning', LIMIT, () => {
  const { out, error } = kubectl(
    ['apply', '--dry-run=server', '-f', '-'],
    Object.values(files).flat(),
  );
  assert.equal(error, '');
  assert.equal(out.trim().split('\n').length, Object.values(files).flat().length);
});

test(
  'a second kubectl apply of the same manifests reports every object as unchanged',
  LIMIT,
  () => {
    const small = [
      ...first,
      ...(files['20-settings.yaml'] ?? []),
      ...(files['30-network.yaml'] ?? []),
    ];
    kubectl(['apply', '-f', '-'], small);
    assert.deepEqual(
      kubectl(['apply', '-f', '-'], small)
        .out.trim()
        .split('\n')
        .filter((line) => !line.endsWith(' unchanged')),
      [],
    );
  },
);

test(
  'a server-side apply of the workloads after a client-side apply reports no conflict',
  LIMIT,
  () => {
    const workloads = (Object.values(files).flat() as readonly Workload[])
      .filter(({ kind }) => kind === 'Deployment' || kind === 'StatefulSet')
      .map(({ spec, ...rest }) => ({ ...rest, spec: { ...spec, replicas: 0 } }));
    kubectl(['apply', '-f', '-'], workloads);
    const { out, error } = kubectl(['apply', '--server-side', '-f', '-'], workloads);
    kubectl(['delete', '-f', '-'], workloads);
    assert.equal(error, '');
    assert.equal(out.match(/serverside-applied/g)?.length, 9);
  },
);
