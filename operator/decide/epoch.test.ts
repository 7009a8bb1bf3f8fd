import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochAfterLoss, highestRow, nextEpoch } from './epoch.ts';
import { closed, gone, member, primary } from './fixtures.ts';

const empty = closed(0, { row: null, promise: null });

test('the next epoch is higher than every epoch that any member has recorded or promised', () => {
  const promised = [
    primary(0, { row: [3, 0], promise: 3 }),
    member(1, { promise: 5 }),
    gone(2, { promise: -7 }),
  ];
  assert.equal(nextEpoch(promised), 8);
  assert.equal(nextEpoch([primary(0, { row: [6, 0], promise: 5 }), empty]), 7);
  assert.equal(nextEpoch([empty]), 1);
});

test('the latest primary is the one named in the epoch row with the highest number', () => {
  const rows = [
    [1, 0],
    [3, 2],
    [2, 1],
  ] as const;
  assert.equal(highestRow(rows.map((row, index) => member(index, { row })))?.member, 'mysql-2');
});

test('after data loss, the next epoch jumps ahead, so that it cannot repeat an epoch that only the wiped members had recorded', () => {
  assert.equal(epochAfterLoss([primary(0, { row: [3, 0], promise: 3 }), empty]), 1004);
});
