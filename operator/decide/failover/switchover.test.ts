import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_GTID_SET } from '../../../common/gtid/set.ts';
import { decide } from '../decide.ts';
import { cluster, gone, member, primary } from '../fixtures.ts';
import { isLong, longAmong, type Writer } from './writers.ts';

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

const INSERT: Writer = {
  session: 42,
  account: 'app@10.0.0.7',
  statement: 'INSERT',
  activity: 'running',
  seconds: 25,
  statementSeconds: 25,
  rowsModified: 900_000,
  blocksReadOnly: true,
};
const THREE = [primary(0), member(1), member(2)];
const FORCED = { switchover: { to: 'mysql-1', force: true } };
const seen = (long: readonly Writer[] | undefined, waitedMs = 0) => ({
  writers: { long, committed: EMPTY_GTID_SET, waitedMs },
});

test('a switchover waits for a long writer, and names it', () => {
  const { kind, reason } = decide(cluster(THREE, { ...TO_1, ...seen([INSERT], 60_000) }));
  assert.equal(kind, 'wait');
  assert.match(
    reason,
    /session 42 \(app@10.0.0.7, running INSERT, 25 s old, 900,000 rows modified\)$/,
  );
  assert.equal(decide(cluster(THREE, { ...TO_1, ...seen(undefined) })).kind, 'wait');
  assert.equal(decide(cluster(THREE, { ...TO_1, ...seen([]) })).kind, 'failover');
});

test('a forced switchover interrupts a long writer, unless it commits or a replica is away', () => {
  const kindOf = (members: typeof THREE, writer: Writer) =>
    decide(cluster(members, { ...FORCED, ...seen([writer]) })).kind;
  assert.equal(kindOf(THREE, INSERT), 'failover');
  assert.equal(kindOf(THREE, { ...INSERT, activity: 'committing' }), 'wait');
  assert.equal(kindOf([primary(0), member(1), gone(2, { row: null })], INSERT), 'wait');
});

test('a primary that is about to be stopped waits ten seconds for a long writer', () => {
  const after = (ms: number) =>
    decide(cluster(THREE, { leaving: ['mysql-0'], ...seen([INSERT], ms) })).kind;
  assert.deepEqual([after(9999), after(10_000)], ['wait', 'failover']);
});

test('a switchover waits for a commit that its target has only begun to apply', () => {
  const old = primary(0, { executed: '0:1-11' });
  const writers = { long: [], committed: old.status?.executed ?? assert.fail(), waitedMs: 0 };
  const whenTargetHas = (executed: string) =>
    decide(cluster([old, member(1, { executed }), member(2, { executed })], { ...TO_1, writers }))
      .kind;
  assert.deepEqual([whenTargetHas('0:1-10'), whenTargetHas('0:1-11')], ['wait', 'failover']);
});

test('DDL and large idle transactions are long writers, but small waiting ones are not', () => {
  const writers: Partial<Writer>[] = [
    { rowsModified: 0 },
    { activity: 'idle', blocksReadOnly: false },
    { activity: 'waiting', rowsModified: 3 },
    { activity: 'idle', blocksReadOnly: false, rowsModified: 3 },
    { statementSeconds: 0, rowsModified: 3 },
  ];
  assert.deepEqual(
    writers.map((one) => isLong({ ...INSERT, ...one })),
    [true, true, false, false, false],
  );
});

test('a primary that is about to be stopped waits only ten seconds for batches to be applied', () => {
  const old = primary(0, { executed: '0:1-11' });
  const committed = old.status?.executed ?? assert.fail();
  const after = (waitedMs: number) =>
    decide(
      cluster([old, member(1), member(2)], {
        leaving: ['mysql-0'],
        writers: { long: [], committed, waitedMs },
      }),
    ).kind;
  assert.deepEqual([after(9999), after(10_000)], ['wait', 'failover']);
});

test('a long writer stays long while it waits or commits, unlike its next transaction', () => {
  const alter = { ...INSERT, rowsModified: 0 };
  const later: Partial<Writer>[] = [
    { activity: 'waiting' },
    { activity: 'committing' },
    { activity: 'waiting', session: 43 },
    { seconds: 0, statementSeconds: 0 },
  ];
  assert.deepEqual(
    later.map((one) => longAmong([{ ...alter, ...one }], [alter]).length),
    [1, 1, 0, 0],
  );
});

test('a rollout waits for the updated replica, although the outdated one has applied a commit sooner', () => {
  const ahead = { executed: '0:1-11' };
  const old = primary(0, ahead);
  const writers = { long: [], committed: old.status?.executed ?? assert.fail(), waitedMs: 0 };
  const whenUpdatedHas = (executed: string) =>
    decide(
      cluster([old, member(1, ahead), member(2, { executed })], {
        leaving: ['mysql-0'],
        outdated: ['mysql-0', 'mysql-1'],
        writers,
      }),
    );
  assert.equal(whenUpdatedHas('0:1-10').kind, 'wait');
  assert.partialDeepStrictEqual(whenUpdatedHas('0:1-11'), { kind: 'failover', prefer: 'mysql-2' });
});

test('a switchover prefers a warm replica, unless a rollout has yet to restart it', () => {
  const preferred = (rest: Parameters<typeof cluster>[1]) => {
    const members = [primary(0), member(1), member(2)];
    const plan = decide(cluster(members, { switchover: { to: undefined }, ...rest }));
    return plan.kind === 'failover' && plan.prefer;
  };
  assert.equal(preferred({}), 'mysql-1');
  assert.equal(preferred({ cold: ['mysql-1'] }), 'mysql-2');
  assert.equal(preferred({ cold: ['mysql-1'], outdated: ['mysql-2'] }), 'mysql-1');
});

test('only an unforced switchover waits for a pending comparison, and all prefer a verified replica', () => {
  const preferred = (rest: Parameters<typeof cluster>[1]) => {
    const plan = decide(cluster([primary(0), member(1), member(2)], rest));
    return plan.kind === 'failover' && plan.prefer;
  };
  const both = ['mysql-1', 'mysql-2'];
  const request = { to: undefined, awaited: both };
  assert.equal(preferred({ switchover: request, unverified: both }), false);
  assert.equal(preferred({ switchover: request, unverified: ['mysql-1'] }), 'mysql-2');
  assert.equal(preferred({ switchover: { ...request, force: true }, unverified: both }), 'mysql-1');
  const beforeMoreDdl = { to: undefined, awaited: ['mysql-1'] };
  assert.equal(preferred({ switchover: beforeMoreDdl, unverified: both }), 'mysql-2');
  assert.equal(preferred({ leaving: ['mysql-0'], unverified: both }), 'mysql-1');
  assert.equal(preferred({ leaving: ['mysql-0'], unverified: ['mysql-1'] }), 'mysql-2');
});
