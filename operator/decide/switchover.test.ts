import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide } from './decide.ts';
import { cluster, gone, member, primary } from './fixtures.ts';

const TO_1 = { switchover: { to: 'mysql-1' } };

test('a switchover waits while the future primary applies a large transaction', () => {
  const target = member(1, { executed: '0:1-10', applier: { applyingMs: 5000 } });
  const whenPrimaryHas = (executed: string) =>
    decide(cluster([primary(0, { executed }), target, member(2, { executed })], TO_1)).kind;
  assert.equal(whenPrimaryHas('0:1-11'), 'wait');
  assert.equal(whenPrimaryHas('0:1-10'), 'failover', 'a target that lacks nothing is ready');
});

test('a switchover waits until the replica that is not being promoted has nearly caught up', () => {
  const ahead = { executed: '0:1-900' };
  const withThird = (received: string) =>
    decide(cluster([primary(0, ahead), member(1, ahead), member(2, { received })], TO_1));
  assert.match(withThird('0:1-10').reason, /waiting until mysql-2 has caught up/);
  assert.equal(withThird('0:1-899').kind, 'failover');
});

test("when the primary's pod is being deleted and one replica is down, the switchover waits", () => {
  const members = [primary(0), member(1), gone(2, { row: null })];
  assert.equal(decide(cluster(members, { leaving: ['mysql-0'] })).kind, 'wait');
});

test('the operator repairs a replica that does not acknowledge commits, but not one that only lags', () => {
  const ahead = { executed: '0:1-9000' };
  const members = [primary(0, ahead), member(1, { ...ahead, acknowledges: false }), member(2)];
  assert.equal(decide(cluster(members)).reason, 'mysql-1: it does not acknowledge commits');
});
