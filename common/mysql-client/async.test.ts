import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Deadline, Semaphore, systemClock, unlessAborted } from './async.ts';

test("an aborted wait ends with the signal's reason", async () => {
  const controller = new AbortController();
  const never = new Promise<string>(() => undefined);
  const waiting = [
    unlessAborted(never, controller.signal),
    systemClock.sleep(60_000, controller.signal),
  ];
  controller.abort(new Error('enough'));
  for (const one of waiting) await assert.rejects(one, /enough/);
  await assert.rejects(unlessAborted(Promise.resolve('too late'), controller.signal), /enough/);
});

test('a Deadline aborts when its timeout expires or its parent signal aborts, but never after the Deadline is disposed of', async () => {
  const other = new AbortController();
  using late = new Deadline(-5, () => new Error('late'));
  using followed = new Deadline(60_000, () => new Error('late'), other.signal);
  const unneeded = new Deadline(10, () => new Error('late'), other.signal);
  unneeded[Symbol.dispose]();
  other.abort(new Error('gone'));
  using begunAfter = new Deadline(60_000, () => new Error('late'), other.signal);
  await sleep(50);
  const reasons = [late, followed, begunAfter, unneeded].map(
    ({ signal }) => (signal.reason as Error | undefined)?.message,
  );
  assert.deepEqual(reasons, ['late', 'gone', 'gone', undefined]);
});

test('a Semaphore limits concurrency and admits waiters in FIFO order', async () => {
  const semaphore = new Semaphore(2);
  const came: string[] = [];
  const leaver = new AbortController();
  const stayer = new AbortController();
  const come = async (name: string, signal?: AbortSignal): Promise<void> => {
    await semaphore.acquire(signal);
    came.push(name);
  };
  const one = come('one');
  const two = come('two');
  const three = come('three', stayer.signal);
  const four = come('four', leaver.signal);
  const five = come('five');
  await Promise.all([one, two]);
  assert.deepEqual(came, ['one', 'two']);
  semaphore.release();
  // This waiter is aborted just after it got a permit. It keeps the permit and must release it.
  stayer.abort(new Error('too late'));
  await three;
  leaver.abort(new Error('gone'));
  await assert.rejects(four ?? Promise.resolve(), /gone/);
  semaphore.release();
  await five;
  assert.deepEqual(came, ['one', 'two', 'three', 'five']);
});
