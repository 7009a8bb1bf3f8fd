import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gtids, uuidOf } from '../decide/fixtures.ts';
import { ErrantTransactions } from './errant.ts';

/**
 * The result of polling mysql-1 and the primary once. `executed` is mysql-1's GTID set, and
 * `respondedAt` is when mysql-1 responded. `has` is the primary's GTID set, and `askedAt` is when
 * the primary was queried.
 */
type PollResult = readonly [
  executed: string,
  respondedAt: number,
  has: string,
  askedAt: number,
  now: number,
  primary?: number,
];

/** Returns, for each poll, how long mysql-1 has had errant transactions. */
function lasting(...polls: readonly PollResult[]): readonly number[] {
  const errant = new ErrantTransactions();
  return polls.map(([executed, respondedAt, has, askedAt, now, primary = 0]) =>
    errant.lastingMs('mysql-1', {
      executed: gtids(executed),
      respondedAt,
      now,
      primary: { uuid: uuidOf(primary), executed: gtids(has), askedAt },
    }),
  );
}

test("a replica's extra transactions count as errant only once a later poll shows that the primary still lacks them", () => {
  assert.deepEqual(
    lasting(
      ['0:1-5,1:1', 100, '0:1-5', 90, 110],
      ['0:1-5,1:1', 100, '0:1-5', 90, 150],
      ['0:1-9,1:1', 300, '0:1-9', 310, 320],
      ['0:1-9,1:1', 600, '0:1-9', 610, 1500],
    ),
    [0, 0, 0, 1180],
  );
});

test('a commit that appears on a replica before it appears on the primary is not errant', () => {
  assert.deepEqual(
    lasting(
      ['0:1-6', 100, '0:1-5', 90, 110],
      ['0:1-6', 100, '0:1-5', 105, 120],
      ['0:1-6', 100, '0:1-6', 2000, 2001],
    ),
    [0, 0, 0],
  );
});

test('suspected errant transactions are forgotten when the primary changes', () => {
  assert.deepEqual(
    lasting(
      ['0:1-6', 100, '0:1-5', 90, 110],
      ['0:1-6', 100, '0:1-5', 105, 120],
      ['0:1-6', 100, '0:1-5', 1905, 2000, 2],
    ),
    [0, 0, 0],
  );
});

test('while commits wait, only the GTIDs that cannot be those commits are errant', () => {
  const lastingWith = (executed: string): number | undefined => {
    const errant = new ErrantTransactions();
    const poll = (now: number): number =>
      errant.lastingMs('mysql-1', {
        executed: gtids(executed),
        respondedAt: now,
        now,
        primary: { uuid: uuidOf(0), executed: gtids('0:2-5'), askedAt: now, isCommitting: true },
      });
    return [0, 250, 4250].map(poll).at(-1);
  };
  assert.deepEqual(['0:2-7', '0:2-7,1:1', '0:1-7'].map(lastingWith), [0, 4000, 4000]);
});
