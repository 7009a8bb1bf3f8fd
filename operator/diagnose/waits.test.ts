import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitsIn } from './waits.ts';

const lock = {
  session: 7,
  scope: 'TABLE',
  schema: 'shop',
  name: 'orders',
  type: 'EXCLUSIVE',
  status: 'PENDING',
};

const waitsWith = (state) =>
  waitsIn({ sessions: [{ id: 7, state }], locks: [lock], transactions: [], rowLockWaits: [] });

test('a pending request without a conflict is a wait only if its session waits for a lock', () => {
  for (const state of ['Waiting for table metadata lock', 'Waiting for commit lock', 'User lock'])
    assert.deepEqual(waitsWith(state), [{ waiter: 7, holder: 0, lock }], state);
  for (const state of [null, '', 'Opening tables', 'Waiting for an event from Coordinator'])
    assert.deepEqual(waitsWith(state), [], String(state));
});
