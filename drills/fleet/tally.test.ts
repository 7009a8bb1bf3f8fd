import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tally } from './tally.ts';

test('reports a counter whose value differs from the number of transactions that incremented it', () => {
  const counters = [1, 2, 3].map((id) => ({ id, value: id, entries: 2 }));
  assert.deepEqual(
    new Tally().violationsIn(counters).map((text) => text.split(':')[0]),
    ['Counter 1 is 1 after 2 transactions', 'Counter 3 is 3 after 2 transactions'],
  );
});

test('a counter that all clients increment must include every acknowledged increment, and is allowed to include increments with an unknown outcome', () => {
  const tally = new Tally();
  Object.assign(tally.increments, { acknowledged: 5, unknown: 2 });
  assert.deepEqual(
    [4, 5, 7, 8].map((value) => tally.violationsIn([{ id: 0, value, entries: 0 }]).length),
    [1, 0, 0, 1],
  );
});
