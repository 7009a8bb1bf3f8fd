import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MetadataLock } from '../diagnose/sample.ts';
import { holdersIn, isOverdue, NO_STALL, stallAfter, type Applying } from './decide.ts';

/** Session 1 is the applier's worker, 2 is the operator's, and the rest are clients. */
const USERS = ['system user', 'holdfast_operator', 'shop', 'shop', 'shop'];

const lock = (
  session: number,
  name: string,
  type: string,
  status: MetadataLock['status'] = 'GRANTED',
): MetadataLock => ({ session, scope: 'TABLE', schema: 'shop', name, type, status });

const holders = (locks: readonly MetadataLock[], rest: Partial<Applying> = {}): number[] =>
  holdersIn({
    workers: [{ session: 1, seconds: 1 }],
    sessions: USERS.map((user, index) => ({
      id: index + 1,
      user,
      host: 'h',
      command: 'Query',
      seconds: 1,
      state: null,
      sql: null,
    })),
    locks,
    transactions: [],
    rowLockWaits: [],
    ...rest,
  }).map(({ session }) => session.id);

const ALTER = lock(1, 'a', 'EXCLUSIVE', 'PENDING');

test('finds the clients that hold the lock, but not those that queue behind the applier', () => {
  const queued = lock(4, 'a', 'SHARED_READ', 'PENDING');
  const elsewhere = lock(5, 'b', 'SHARED_READ');
  assert.deepEqual(holders([ALTER, lock(3, 'a', 'SHARED_READ'), queued, elsewhere]), [3]);
  assert.deepEqual(holders([ALTER, queued]), []);
});

test("spares the cluster's own sessions, but not a client that blocks them", () => {
  const own = lock(2, 'a', 'SHARED_READ');
  assert.deepEqual(holders([ALTER, own]), []);
  const behind = [lock(2, 'b', 'SHARED_READ', 'PENDING'), lock(3, 'b', 'SHARED_NO_READ_WRITE')];
  assert.deepEqual(holders([ALTER, own, ...behind]), [3]);
});

test("a wait for a client's row lock involves every client with row locks that uses the table", () => {
  const locks = [
    lock(1, 'a', 'SHARED_WRITE'),
    ...[2, 3, 4, 5].map((session) => lock(session, 'a', 'SHARED_READ')),
  ];
  const transactions = [1, 2, 3, 4, 5].map((session) => ({
    id: `t${session}`,
    session,
    seconds: 1,
    rowsModified: 0,
    rowsLocked: session === 5 ? 0 : 1,
  }));
  const behind = (holder: string) =>
    holders(locks, { transactions, rowLockWaits: [{ waiter: 't1', holder }] });
  assert.deepEqual(behind('t3'), [3, 4]);
  assert.deepEqual(behind('t2'), []);
});

/** Each character is a poll 200 ms after the last: `#` finds the applier blocked. */
function overdueIn(polls: string): string {
  let stall = NO_STALL;
  return Array.from(polls, (poll, index) => {
    stall = stallAfter(stall, poll === '#', 5000 + 200 * index);
    return isOverdue(stall) ? '!' : '.';
  }).join('');
}

test('clients share one second of grace, and regain it while the applier runs freely', () => {
  assert.equal(overdueIn('#######'), '.....!!');
  assert.equal(overdueIn('####.####'), '........!');
  assert.equal(overdueIn('######.....######'), '.....!..........!');
  assert.equal(overdueIn('#.#.#.#.#.#.#.#'), '...............');
});
