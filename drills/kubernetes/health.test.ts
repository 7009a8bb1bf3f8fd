import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COUNTS, LABELS, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import type { OperatorView } from '../../operator/view.ts';
import type { Node, Pod, Snapshot, WorkloadObject } from '../../platform/kubernetes/objects.ts';
import { problemsOfCluster } from './health.ts';

const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'];
const READY = [{ type: 'Ready', status: 'True' }];

const node = (name: string, more: Partial<Node> = {}) =>
  ({
    metadata: { name, uid: name },
    spec: {},
    status: { conditions: READY },
    ...more,
  }) as Node;

const pod = (name: string, meta: Partial<Pod['metadata']> = {}, status: object = {}) =>
  ({
    metadata: { name, uid: name, ...meta },
    spec: {},
    status: { conditions: READY, ...status },
  }) as Pod;

const workload = (name: string, replicas: number, more: Partial<WorkloadObject['status']> = {}) =>
  ({
    metadata: { name, uid: name, generation: 2 },
    spec: { replicas },
    status: {
      observedGeneration: 2,
      replicas,
      updatedReplicas: replicas,
      readyReplicas: replicas,
      ...more,
    },
  }) as WorkloadObject;

const REPLICAS: Readonly<Record<string, number>> = { ...COUNTS };
const HEALTHY: Snapshot = {
  nodes: [node('node1')],
  pods: MEMBERS.map((name) => pod(name)),
  workloads: Object.values(WORKLOADS).map((name) => workload(name, REPLICAS[name] ?? 2)),
};
const OPERATOR: OperatorView = {
  acting: true,
  paused: false,
  epoch: 3,
  primary: 'mysql-1',
  events: [],
  members: MEMBERS.map((name) => ({ name, role: name === 'mysql-1' ? 'primary' : 'replica' })),
};
const found = (
  more: Partial<Snapshot>,
  operator: OperatorView | null = OPERATOR,
): readonly string[] => problemsOfCluster({ ...HEALTHY, ...more }, operator, MEMBERS);

test('a healthy stack has no problems', () => {
  assert.deepEqual(found({}), []);
});

test('a database-only installation is healthy without the web stack, but not without MySQL', () => {
  const only = (...names) => ({
    ...HEALTHY,
    workloads: HEALTHY.workloads.filter(({ metadata }) => names.includes(metadata.name)),
  });
  assert.deepEqual(problemsOfCluster(only('mysql', 'operator'), OPERATOR, MEMBERS, false), []);
  assert.deepEqual(problemsOfCluster(only('operator'), OPERATOR, MEMBERS, false), [
    'the workload mysql does not exist',
  ]);
});

test('the health check reports nodes that are not ready or not schedulable', () => {
  const lost = node('node2', { status: { conditions: [{ type: 'Ready', status: 'Unknown' }] } });
  const drained = node('node3', { spec: { unschedulable: true } });
  assert.deepEqual(found({ nodes: [node('node1'), lost, drained] }), [
    'node2 is not ready',
    'node3 is unschedulable',
  ]);
});

test('the health check reports workloads that are missing, are rolling out, or have too few ready pods', () => {
  const changed: Readonly<Record<string, readonly WorkloadObject[]>> = {
    redis: [],
    web: [workload('web', 3, { observedGeneration: 1 })],
    mysql: [workload('mysql', 3, { updatedReplicas: 1, readyReplicas: 2 })],
  };
  const workloads = HEALTHY.workloads.flatMap((one) => changed[one.metadata.name] ?? [one]);
  assert.deepEqual(found({ workloads }), [
    '1 of 3 mysql pods are up to date',
    '2 of 3 mysql pods are ready',
    'the workload redis does not exist',
    'web has a pending rollout',
  ]);
});

test('the health check reports pods that are terminating, not ready or labeled as out of service, and ignores pods that have already exited', () => {
  const waiting = { reason: 'CrashLoopBackOff' };
  const containerStatuses = [{ name: 'web', ready: false, restartCount: 3, state: { waiting } }];
  const pods = [
    pod('web-a', { deletionTimestamp: new Date() }),
    pod('web-b', {}, { conditions: [], containerStatuses }),
    pod('web-c', { labels: { [LABELS.inService]: 'no' } }),
    pod('web-d', {}, { phase: 'Failed', conditions: [] }),
  ];
  assert.deepEqual(found({ pods }), [
    'web-a is terminating',
    'web-b is not ready (CrashLoopBackOff)',
    'web-c is withdrawn from service',
  ]);
});

test("the health check reports when no operator is the leader, and when a member is fenced or absent from the operator's status", () => {
  assert.deepEqual(found({}, null), ['no operator holds the leader lease']);
  const members = [
    { name: 'mysql-0', role: 'fenced' },
    { name: 'mysql-1', role: 'primary' },
  ];
  assert.deepEqual(found({}, { ...OPERATOR, members }), [
    'mysql-0 is fenced',
    "the operator's status does not list mysql-2",
  ]);
});
