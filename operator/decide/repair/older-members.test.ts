import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide } from '../decide.ts';
import { closed, cluster, member, primary } from '../fixtures.ts';
import type { ClusterObservation } from '../observation.ts';

const OLD = { version: '8.4.2' };

function repairs(observation: ClusterObservation): readonly string[] {
  const decision = decide(observation);
  return decision.kind === 'repair'
    ? decision.repairs.map((repair) => `${repair.action} ${repair.member}`)
    : [];
}

test('detaches a replica that runs an older MySQL release series than the primary', () => {
  assert.deepEqual(repairs(cluster([primary(0), member(1, OLD), member(2)])), ['detach mysql-1']);
});

test("the operator keeps replication stopped on a member whose MySQL version is older than the primary's, and reports the unfinished upgrade", () => {
  assert.deepEqual(decide(cluster([primary(0), closed(1, OLD), member(2)])), {
    kind: 'nothing',
    situation: 'degraded',
    reason:
      'the MySQL upgrade is not finished: the primary runs MySQL 9.7, mysql-1 runs MySQL 8.4 and ' +
      'does not replicate. Continue it with npx holdfast upgrade-mysql',
  });
});

test('the operator lets a member replicate from a primary with a newer MySQL version while the other replica is down', () => {
  const down = member(2, { contact: { kind: 'refused' } });
  assert.deepEqual(repairs(cluster([primary(0), closed(1, OLD), down])), ['rejoin mysql-1']);
  assert.deepEqual(repairs(cluster([primary(0), member(1, OLD), down])), []);
});

test('a member that runs an older MySQL than the primary rejoins as a replica when the other replica is about to stop', () => {
  const members = [primary(0), closed(1, OLD), member(2)];
  assert.deepEqual(repairs(cluster(members, { leaving: ['mysql-2'] })), ['rejoin mysql-1']);
});

test('the cluster is healthy when a replica runs a newer MySQL than the primary', () => {
  const { situation, reason } = decide(cluster([primary(0, OLD), member(1, OLD), member(2)]));
  assert.equal(situation, 'healthy');
  assert.match(
    reason,
    /upgrade is not finished: the primary runs MySQL 8\.4, mysql-2 runs MySQL 9/,
  );
});

test("when the primary's pod is being deleted, the operator switches over to a replica of the same MySQL release series", () => {
  const members = [primary(0, OLD), member(1), member(2, OLD)];
  assert.partialDeepStrictEqual(decide(cluster(members, { leaving: ['mysql-0'] })), {
    kind: 'failover',
    prefer: 'mysql-2',
  });
});

test('does not report an unfinished upgrade when members differ only in their MySQL patch version', () => {
  assert.deepEqual(decide(cluster([primary(0), member(1, { version: '9.7.1' }), member(2)])), {
    kind: 'nothing',
    situation: 'healthy',
    reason: 'mysql-0 is the primary, and all replicas replicate from it',
  });
});
