import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replicasOf } from '../../../operator/kubernetes/workloads/counts.ts';
import { isWorkload } from './objects.ts';
import { unfinishedRollout } from './rollout.ts';
import { statusOf } from './status.ts';
import { applied, configMap, pod, withObjects } from './testing.ts';

const OPERATOR = { paused: false, primary: 'mysql-1', decision: { situation: 'healthy' } };
const healthOf = (shard = {}, pending = null) => ({
  shards: [{ namespace: 'shop', operator: OPERATOR, backup: undefined, ...shard }],
  declared: { pending },
});

function rolledOut(values = {}) {
  const live = applied(values);
  for (const workload of [...live.objects.values()].filter(isWorkload)) {
    const replicas = replicasOf(workload);
    Object.assign(workload.metadata, { generation: 2, uid: 'uid' });
    workload.status = {
      observedGeneration: 2,
      replicas,
      updatedReplicas: replicas,
      readyReplicas: replicas,
    };
  }
  return {
    ...live,
    pods: [pod('gateway-0'), pod('mysql-0'), pod('mysql-1', { 'holdfast/role': 'primary' })],
  };
}

for (const [change, expected] of [
  [{}, []],
  [{ observedGeneration: 1 }, ['StatefulSet shop/mysql: the rollout has not begun']],
  [{ updatedReplicas: 2 }, ['StatefulSet shop/mysql: 2 of 3 pods updated, 3 ready']],
  [{ readyReplicas: 2 }, ['StatefulSet shop/mysql: 3 of 3 pods updated, 2 ready']],
]) {
  test(`the rollout of a StatefulSet whose status differs by ${JSON.stringify(change)}`, () => {
    const live = rolledOut();
    Object.assign(live.objects.get('StatefulSet shop/mysql').status, change);
    assert.deepEqual(unfinishedRollout(live, healthOf()), expected);
  });
}

test('a rollout waits for the backup pod only if a repository is configured', () => {
  const unfinished = (backup) => {
    const live = rolledOut({ backup });
    live.objects.get('StatefulSet shop/backup').status.readyReplicas = 0;
    return unfinishedRollout(live, healthOf());
  };
  assert.deepEqual(unfinished({}), []);
  assert.deepEqual(unfinished({ repository: 's3:store/db' }), [
    'StatefulSet shop/backup: 1 of 1 pods updated, 0 ready',
  ]);
});

test('a rollout includes the declared databases, the replica counts and the volumes', () => {
  assert.deepEqual(unfinishedRollout(rolledOut(), healthOf({}, 'no blog')), ['no blog']);
  assert.deepEqual(unfinishedRollout(rolledOut(), { ...healthOf(), declared: null }), [
    'The maintenance pod does not respond',
  ]);
  const state = configMap('holdfast-state', { 'web-scaled': 'uid', 'web-setting': '3' });
  const scaled = withObjects(rolledOut({ databaseOnly: false, web: { replicas: 5 } }), state);
  assert.ok(unfinishedRollout(scaled, healthOf()).includes('Deployment shop/web: not scaled yet'));
  const claims = [
    {
      metadata: { name: 'data-mysql-0', namespace: 'shop' },
      status: { capacity: { storage: '2Gi' } },
    },
  ];
  const growing = { ...rolledOut({ mysql: { storage: { growTo: '5Gi' } } }), claims };
  assert.deepEqual(unfinishedRollout(growing, healthOf()), [
    'The claim shop/data-mysql-0 has not grown to 5Gi',
  ]);
});

const RESOURCE = { metadata: { generation: 7 } };
const statusWith = (findings, resource = RESOURCE, now = 'now') =>
  statusOf(resource, { live: rolledOut(), health: healthOf(), ...findings }, now);
const holding = (findings) =>
  statusWith(findings)
    .conditions.filter(({ status }) => status === 'True')
    .map(({ type }) => type);

test('the conditions follow the spec, the operator and the backups', () => {
  const backup = {
    problem: null,
    reachesMysql: true,
    gaps: [],
    provenAt: '2027-01-02',
    copiedAt: '2027-01-01',
  };
  const noPrimary = { ...OPERATOR, primary: null, decision: { situation: 'no-primary' } };
  for (const [findings, expected] of [
    [{}, ['Ready', 'Available']],
    [{ obstacle: { kind: 'waiting' } }, ['Available', 'Reconciling']],
    [{ obstacle: { kind: 'refused' } }, ['Available', 'Stalled']],
    [{ obstacle: { kind: 'suspended' } }, ['Available']],
    [{ health: healthOf({ operator: noPrimary }) }, ['Degraded']],
    [{ health: healthOf({ operator: null }) }, ['Ready', 'Available', 'Degraded']],
    [{ live: { ...rolledOut(), pods: [pod('mysql-1')] } }, []],
    [{ health: healthOf({ backup }) }, ['Ready', 'Available', 'BackupsCurrent']],
    [{ health: healthOf({ backup: { ...backup, gaps: [{ to: null }] } }) }, ['Ready', 'Available']],
    [{ health: healthOf({ backup: { ...backup, provenAt: null } }) }, ['Ready', 'Available']],
  ])
    assert.deepEqual(holding(findings), expected);
});

test('every condition has the generation, and keeps its time until it changes', () => {
  const status = statusWith({}, RESOURCE, 'earlier');
  assert.deepEqual(
    [status.observedGeneration, status.primary, status.members],
    [7, 'mysql-1', '2/3'],
  );
  const next = statusWith(
    { obstacle: { kind: 'waiting' } },
    { metadata: { generation: 8 }, status },
  );
  assert.ok(next.conditions.every(({ observedGeneration }) => observedGeneration === 8));
  assert.deepEqual(
    next.conditions
      .filter(({ lastTransitionTime }) => lastTransitionTime === 'now')
      .map(({ type }) => type),
    ['Ready', 'Reconciling'],
  );
});
