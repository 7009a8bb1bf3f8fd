import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { kubectl, until } from '../../../charts-ts/testing/namespace.ts';
import type { Api } from '../../../common/kubernetes-client/api.ts';
import { Journal } from '../../journal.ts';
import { makeNamespace, accountApi, type TestNamespace } from '../testing/cluster.ts';
import { VolumeExpander } from './volumes.ts';

/*
 * These tests use real PersistentVolumeClaims, whose volumes are never mounted. They run with the
 * operator's RBAC permissions.
 */

let space: TestNamespace;
let api: Api;
let expander: VolumeExpander;
const journal = new Journal(['mysql-0'], () => undefined);

const run = (...args: string[]): string => kubectl(['-n', space.name, ...args]).out;
const apply = (...objects: object[]): unknown =>
  kubectl(['-n', space.name, 'apply', '-f', '-'], objects);
const labelsOf = (component: string) => ({
  'app.kubernetes.io/name': 'holdfast',
  'app.kubernetes.io/component': component,
});

const storageClass = (allowVolumeExpansion: boolean): object => ({
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: space.name, labels: { test: space.name } },
  provisioner: 'holdfast.invalid/none',
  allowVolumeExpansion,
});

const statefulSet = (name: string, size: string): object => ({
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name, annotations: { 'holdfast/grow-volumes-to': size } },
  spec: {
    replicas: 0,
    selector: { matchLabels: labelsOf(name) },
    template: {
      metadata: { labels: labelsOf(name) },
      spec: { containers: [{ name, image: 'none:none' }] },
    },
  },
});

function claim(name: string, component: string, storage: string): void {
  apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, labels: labelsOf(component) },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: space.name,
      volumeName: `${space.name}-${name}`,
      resources: { requests: { storage } },
    },
  });
}

function volume(name: string, storage: string): void {
  apply({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `${space.name}-${name}`, labels: { test: space.name } },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: space.name,
      claimRef: { namespace: space.name, name },
      capacity: { storage },
      csi: { driver: 'holdfast.invalid', volumeHandle: name },
    },
  });
}

async function bound(name: string): Promise<void> {
  await until(
    `${name} is bound`,
    () => run('get', 'pvc', name, '-o', 'jsonpath={.status.phase}') === 'Bound',
  );
}

const requests = (): string =>
  run(
    'get',
    'pvc',
    '-o',
    'jsonpath={range .items[*]}{.metadata.name}={.spec.resources.requests.storage} {end}',
  ).trim();

before(async () => {
  space = await makeNamespace();
  api = await accountApi(space);
  expander = new VolumeExpander({ api, paths: space.paths }, journal);
  apply(storageClass(false), statefulSet('mysql', '5Gi'));
  for (const [name, component, size] of [
    ['data-mysql-0', 'mysql', '2Gi'],
    ['data-mysql-1', 'mysql', '9Gi'],
    ['archive-backup-0', 'backup', '8Gi'],
    ['copy-of-mysql-0', 'mysql', '2Gi'],
  ] as const) {
    // Create the volume first, or the claim is bound only at the controller's next resync.
    volume(name, size);
    claim(name, component, size);
    await bound(name);
  }
  claim('data-mysql-2', 'mysql', '2Gi');
});

after(async () => {
  api.close();
  await space.remove();
  kubectl(['delete', 'pv,storageclass', '--wait=false', '-l', `test=${space.name}`]);
});

test('logs only one event when a StorageClass repeatedly refuses to expand a volume claim', async () => {
  await expander.expand();
  journal.note('OPERATOR_RESUMED', 'Another event');
  await expander.expand();
  assert.deepEqual(
    journal.events.map(({ code }) => code),
    ['VOLUME_EXPANSION_REFUSED', 'OPERATOR_RESUMED'],
  );
  assert.match(
    journal.events[0]?.text ?? '',
    /^Cannot expand the claim data-mysql-0 from 2Gi to 5Gi: .* needs allowVolumeExpansion: true/,
  );
  assert.match(requests(), /data-mysql-0=2Gi/);
});

test('once the StorageClass allows expansion, expands only the volume claims that are bound and smaller than the configured size', async () => {
  apply(storageClass(true), statefulSet('backup', '10Gi'));
  // Retry, because the admission plugin caches StorageClasses and may not see the change yet.
  for (
    let attempt = 0;
    attempt < 20 && !/backup-0=10Gi.* data-mysql-0=5Gi/.test(requests());
    attempt += 1
  )
    await expander.expand();
  assert.equal(
    requests(),
    'archive-backup-0=10Gi copy-of-mysql-0=2Gi data-mysql-0=5Gi data-mysql-1=9Gi data-mysql-2=2Gi',
  );
});

test('waits until a pending volume claim is bound before expanding it, and never shrinks a claim', async () => {
  volume('data-mysql-2', '2Gi');
  await bound('data-mysql-2');
  apply(statefulSet('mysql', '3Gi'));
  await expander.expand();
  assert.match(requests(), /data-mysql-0=5Gi data-mysql-1=9Gi data-mysql-2=3Gi$/);
  assert.equal(journal.events.at(-1)?.text, 'Expanding the claim data-mysql-2 from 2Gi to 3Gi');
});

test('Kubernetes denies the operator permission to patch a volume claim that does not belong to holdfast', async () => {
  const body = { spec: { resources: { requests: { storage: '5Gi' } } } };
  await assert.rejects(
    api.call({ verb: 'patch', path: space.paths.claims('copy-of-mysql-0'), body }),
    /cannot patch resource/,
  );
});
