import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide } from '../decide.ts';
import { cluster, fenced, gone, member, primary } from '../fixtures.ts';
import type { DiskWait, ReachableMember } from '../observation.ts';
import { chooseWinner } from './election.ts';

const hung = (one: ReachableMember, wait: Partial<DiskWait> = {}): ReachableMember => ({
  ...one,
  diskWait: {
    pendingMs: 4000,
    isSlow: true,
    blocked: 1,
    hasWaitingDdl: false,
    awaitsMetadataLock: false,
    sinceCommitMs: 0,
    ...wait,
  },
});
const REPLICAS = [member(1), member(2)];
const SWITCHOVER = { switchover: { to: undefined } };
const DDL = { pendingMs: 30_000, hasWaitingDdl: true };

for (const [what, wait, situation] of [
  ['only lock waits', { pendingMs: 0, isSlow: false, sinceCommitMs: 90_000 }, 'healthy'],
  ['no clients', { pendingMs: 90_000, blocked: 0, sinceCommitMs: 90_000 }, 'healthy'],
  ['a slow disk', { pendingMs: 300, sinceCommitMs: 90_000 }, 'suspected'],
  ['a hung file and no commits', { pendingMs: 6000, sinceCommitMs: 6000 }, 'stalled'],
  ['a slow file and other commits', { pendingMs: 9000 }, 'suspected'],
  ['a hung file and other commits', { pendingMs: 10_000 }, 'stalled'],
  ['slow DDL', DDL, 'suspected'],
  ['writers behind hung DDL', { ...DDL, awaitsMetadataLock: true }, 'stalled'],
] as const) {
  test(`a primary with ${what} is ${situation}`, () => {
    assert.equal(decide(cluster([hung(primary(0), wait), ...REPLICAS])).situation, situation);
  });
}

test('a cluster is not healthy while its commits wait, even if they are excused', () => {
  const waiting = { ...primary(0), commitWaitMs: 2000 };
  assert.equal(decide(cluster([waiting, ...REPLICAS])).situation, 'suspected');
});

test('a hung primary is kept if the disk of a replica hangs too', () => {
  const members = [hung(primary(0), { pendingMs: 10_000 }), hung(member(1)), member(2)];
  assert.partialDeepStrictEqual(decide(cluster(members)), { kind: 'refuse', situation: 'stalled' });
});

function planOf(...observation: Parameters<typeof cluster>) {
  const plan = decide(cluster(...observation));
  assert.equal(plan.kind, 'failover');
  return [plan.drain, ...plan.fence];
}

test('a primary whose disk hangs is neither drained nor elected again', () => {
  const without = [false, 'mysql-1', 'mysql-2'];
  assert.deepEqual(planOf([hung(primary(0)), ...REPLICAS], SWITCHOVER), without);
  assert.deepEqual(planOf([hung(primary(0, { readOnly: true })), ...REPLICAS]), without);
});

test('a replica whose disk hangs takes no part in a switchover, and loses a tie', () => {
  assert.deepEqual(planOf([primary(0), hung(member(1)), member(2)], SWITCHOVER), [true, 'mysql-2']);
  assert.partialDeepStrictEqual(chooseWinner([hung(fenced(1)), fenced(2)]), { member: 'mysql-2' });
});

/** A member whose files were checked at the time `at`, and have failed since the time 0 if `fails`. */
const checked = (one: ReachableMember, at: number, fails = false): ReachableMember => ({
  ...one,
  fileCheck: { at, ...(fails && { failure: { error: 'Input/output error', since: 0 } }) },
});
const FAILING = checked(primary(0), 3000, true);
const GOOD = [checked(member(1), 3000), checked(member(2), 3000)] as const;

test('a primary that cannot create files is drained and replaced', () => {
  assert.partialDeepStrictEqual(
    decide(cluster([FAILING, ...GOOD], { unverified: ['mysql-1', 'mysql-2'] })),
    {
      kind: 'failover',
      situation: 'failing',
      reason: 'mysql-0 cannot create files (Input/output error)',
      drain: true,
      prefer: 'mysql-1',
    },
  );
});

for (const [what, members] of [
  ['the errors are brief', [checked(primary(0), 2999, true), ...GOOD]],
  ['a replica has them too', [FAILING, GOOD[0], checked(member(2), 3000, true)]],
  ['a replica has no recent check', [FAILING, GOOD[0], checked(member(2), 2999)]],
  ['a replica is down', [FAILING, GOOD[0], checked(gone(2), 3000)]],
] as const) {
  test(`a primary that cannot create files is reported and kept if ${what}`, () => {
    const { kind, situation, reason } = decide(cluster(members));
    assert.deepEqual([kind, situation], ['nothing', 'degraded']);
    assert.match(reason, /mysql-0 cannot create files \(Input\/output error\): check its volume/);
  });
}

test('a replica that cannot create files takes no part in a switchover, and loses a tie', () => {
  const members = [primary(0), checked(member(1), 0, true), member(2)];
  assert.deepEqual(planOf(members, SWITCHOVER), [true, 'mysql-2']);
  const tie = [checked(fenced(1), 0, true), fenced(2)];
  assert.partialDeepStrictEqual(chooseWinner(tie, { prefer: 'mysql-1' }), { member: 'mysql-2' });
});

test('a switchover waits if no member could replicate from the new primary', () => {
  const members = [checked(primary(0), 0, true), checked(member(1), 0, true), member(2)];
  assert.equal(decide(cluster(members, SWITCHOVER)).kind, 'wait');
});
