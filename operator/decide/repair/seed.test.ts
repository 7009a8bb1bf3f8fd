import assert from 'node:assert/strict';
import { test } from 'node:test';
import { member, primary, type Sketch } from '../fixtures.ts';
import { isCloneFaster } from './seed.ts';

function isCloned(own: Sketch, other: Sketch = {}, executed = '0:1-9000'): boolean {
  const emptied = member(2, { executed: '0:1-40', promise: -1, ...own });
  const members = [primary(0, { executed }), member(1, { executed, ...other }), emptied];
  return isCloneFaster(members, { member: 'mysql-2', primary: 'mysql-0' }, emptied.status);
}

test('a wiped member is re-seeded if it lacks most of a long transaction history, and otherwise catches up from binary logs', () => {
  assert.equal(isCloned({}), true);
  assert.equal(isCloned({ executed: '', promise: null }), true);
  assert.equal(isCloned({}, {}, '0:1-2000'), false);
  assert.equal(isCloned({ executed: '0:1-5000' }), false);
});

test('a lagging member catches up from binary logs instead of a clone if it counts toward the quorum, was just cloned, or is the only working replica', () => {
  assert.equal(isCloned({ promise: 1 }), false);
  assert.equal(isCloned({ purged: '0:1-40' }), false);
  assert.equal(isCloned({}, { receiver: { state: 'off' } }), false);
});
