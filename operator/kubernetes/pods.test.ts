import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1ContainerStatus } from '@kubernetes/client-node';
import type { Pod } from '../../common/kubernetes-client/api.ts';
import { Pods } from './pods.ts';

interface Sketch {
  readonly uid?: string;
  readonly runs?: true;
  readonly deleted?: true;
  readonly phase?: string;
  readonly revision?: string;
}

const member = (
  name: string,
  { uid = '1', runs, deleted, phase = 'Running', revision = 'r1' }: Sketch = {},
): Pod => ({
  metadata: {
    name,
    uid,
    resourceVersion: '1',
    labels: { 'app.kubernetes.io/component': 'mysql', 'controller-revision-hash': revision },
    ...(deleted ? { deletionTimestamp: new Date() } : {}),
  },
  spec: { containers: [] },
  status: {
    phase,
    containerStatuses: [{ name: 'mysql', state: runs ? { running: {} } : {} } as V1ContainerStatus],
  },
});

test('a member is reported as leaving (about to stop) while its pod is being deleted', () => {
  const pods = new Pods();
  pods.apply('ADDED', member('mysql-0', { runs: true }));
  assert.equal(pods.notice('mysql-0').leaving, false);
  pods.apply('MODIFIED', member('mysql-0', { runs: true, deleted: true }));
  assert.equal(pods.notice('mysql-0').leaving, true);
});

test('after its pod is force-deleted, a member is reported as leaving (about to stop) until mysqld runs in the replacement pod', () => {
  const pods = new Pods();
  pods.apply('ADDED', member('mysql-0', { runs: true }));
  pods.apply('DELETED', member('mysql-0', { runs: true }));
  assert.equal(pods.notice('mysql-0').leaving, true);
  pods.apply('ADDED', member('mysql-0', { uid: '2', phase: 'Pending' }));
  assert.equal(pods.notice('mysql-0').leaving, true);
  pods.apply('MODIFIED', member('mysql-0', { uid: '2', runs: true }));
  assert.equal(pods.notice('mysql-0').leaving, false);
});

test('listing the pods again detects a deletion that the watch missed', () => {
  const pods = new Pods();
  pods.replace([member('mysql-0', { runs: true }), member('mysql-1', { runs: true })]);
  pods.replace([member('mysql-1', { runs: true })]);
  assert.deepEqual([pods.notice('mysql-0').leaving, pods.notice('mysql-1').leaving], [true, false]);
});

test('a member whose mysqld is starting or restarting is not reported as leaving (about to stop)', () => {
  const pods = new Pods();
  pods.apply('ADDED', member('mysql-0', { phase: 'Pending' }));
  assert.equal(pods.notice('mysql-0').leaving, false);
  pods.apply('MODIFIED', member('mysql-0', { runs: true }));
  pods.apply('MODIFIED', member('mysql-0'));
  assert.equal(pods.notice('mysql-0').leaving, false);
});

test('a member whose pod was evicted is reported as leaving (about to stop)', () => {
  const pods = new Pods();
  pods.apply('ADDED', member('mysql-0', { runs: true }));
  pods.apply('MODIFIED', member('mysql-0', { phase: 'Failed' }));
  assert.equal(pods.notice('mysql-0').leaving, true);
});

test('a pod is reported as outdated if its StatefulSet revision is old', () => {
  const pods = new Pods();
  pods.replace([member('mysql-0'), member('mysql-2', { revision: 'r2' })]);
  assert.equal(pods.notice('mysql-0').outdated, false);
  pods.updateRevision = 'r2';
  assert.deepEqual(
    [pods.notice('mysql-0').outdated, pods.notice('mysql-2').outdated],
    [true, false],
  );
});
