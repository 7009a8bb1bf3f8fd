import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ConnectionLost, SessionEnded } from '../errors.ts';
import { Budget } from './budget.ts';

const A = {};
const B = {};
const C = {};
const D = {};

test('the memory budget grants a reservation as soon as enough bytes are free, even if larger reservations are still waiting', async () => {
  const budget = new Budget(10, 60_000);
  const admitted: number[] = [];
  for (const [owner, bytes] of [
    [A, 8],
    [B, 5],
    [C, 4],
    [D, 1],
  ] as const)
    void budget.acquire(owner, bytes).then(() => admitted.push(bytes));
  await nextTurn();
  assert.deepEqual(admitted, [8, 1]);
  budget.resize(A, 4);
  await nextTurn();
  assert.deepEqual(admitted, [8, 1, 5]);
  budget.release(A);
  await nextTurn();
  assert.deepEqual(admitted, [8, 1, 5, 4]);
});

test('the timeout of a queued memory reservation restarts whenever an earlier reservation is granted', async ({
  mock,
}) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const budget = new Budget(1, 1000);
  const first = Promise.all([A, B, C].map((owner) => budget.acquire(owner, 1)));
  const last = budget.acquire(D, 1);
  for (const owner of [A, B]) {
    mock.timers.tick(999);
    budget.release(owner);
  }
  await first;
  mock.timers.tick(1000);
  await assert.rejects(last, SessionEnded);
});

test('a memory reservation that is canceled while it waits takes no bytes from the budget', async () => {
  const budget = new Budget(1, 1000);
  await budget.acquire(A, 1);
  const waiting = budget.acquire(B, 1);
  budget.release(B);
  budget.release(A);
  await assert.rejects(waiting, ConnectionLost);
  await budget.acquire(C, 1);
});
