import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Restarts } from './restarts.ts';

test('the supervisor restarts a process immediately after its first exit, and with exponential backoff after further exits', () => {
  const restarts = new Restarts();
  const pauses = Array.from({ length: 8 }, () => restarts.pauseAfter(0, 'nothing'));
  assert.deepEqual(pauses, [0, 500, 1000, 2000, 4000, 8000, 15_000, 15_000]);
  assert.equal(restarts.count, 8);
});

test('the backoff resets after ten healthy seconds, and a requested restart has no delay', () => {
  const restarts = new Restarts();
  const ends = [
    [0, 'nothing'],
    [0, 'nothing'],
    [50, 'restart'],
    [9999, 'nothing'],
    [10_000, 'nothing'],
  ] as const;
  const pauses = ends.map(([respondedMs, asked]) => restarts.pauseAfter(respondedMs, asked));
  assert.deepEqual(pauses, [0, 500, 0, 1000, 0]);
  assert.equal(restarts.count, 5);
});
