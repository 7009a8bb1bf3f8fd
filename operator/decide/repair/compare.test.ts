import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gtids, member as replica, primary as source, uuidOf } from '../fixtures.ts';
import { compare, hasHungCommits } from './compare.ts';

const compared = (member: string, primary: string, purged = ''): ReturnType<typeof compare> =>
  compare(replica(0, { executed: member }).status, source(1, { executed: primary, purged }).status);

test("a member can replicate from a primary that has all of the member's transactions", () => {
  assert.deepEqual(compared('0:1-9', '0:1-10,1:1-3'), { kind: 'contained' });
});

test("a member's transactions are reported as errant if the primary never had them", () => {
  assert.deepEqual(compared('0:1-12', '0:1-10,1:1-3'), {
    kind: 'errant',
    errant: gtids('0:11-12'),
  });
});

test("a member's transaction is errant if its GTID falls in a gap of the primary's GTID set", () => {
  assert.equal(compared('0:1-10,1:2', '0:1-10,1:1:3').kind, 'errant');
});

test("a replica's transactions are not errant if they still await acknowledgment on the primary", () => {
  assert.deepEqual(compared('0:1-10,1:1-5', '0:1-10,1:1-3'), { kind: 'contained' });
});

test("a member cannot replicate from a primary if the member needs transactions from the primary's purged binary logs", () => {
  assert.deepEqual(compared('0:1-5', '0:1-10,1:1', '0:1-7'), {
    kind: 'behind-binlogs',
    missing: gtids('0:6-7'),
  });
});

test('a member that has extra transactions and also lacks purged ones is classified as errant, so that its extra transactions are saved before it is re-seeded', () => {
  assert.equal(compared('0:1-5,2:1', '0:1-10', '0:1-7').kind, 'errant');
});

test("a replica's tagged GTIDs are not errant if their commits still await acknowledgment on the primary", () => {
  assert.deepEqual(compared('1:1-9:a:1-3:b:1', '1:1-9:a:1-2'), { kind: 'contained' });
  assert.equal(compared('1:1-9:a:2', '1:1-9:a:1:3').kind, 'errant');
  assert.equal(compared('0:a:1,1:1-9', '1:1-9').kind, 'errant');
});

test('hasHungCommits detects commits that a replica has received but the primary has not finished, including those with tagged GTIDs', () => {
  const primary = gtids('1:1-9:a:1-2');
  assert.deepEqual(
    ['1:1-9:a:1-3', '1:1-9:b:1', '1:1-9:a:1-2', '0:a:1-3'].map((member) =>
      hasHungCommits(gtids(member), primary, uuidOf(1)),
    ),
    [true, true, false, false],
  );
});
