import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Semaphore } from '../async.ts';
import { poolShare } from './share.ts';

test('sizes pools so that the read, write and polling connections of all clients fit into 80% of max_connections', () => {
  assert.deepEqual(
    [2, 3, 8, 20, 48, 100].map((clients) => poolShare(300, clients)),
    [59, 39, 14, 5, 2, 2],
  );
});

test('a resized semaphore admits a waiter only while it has fewer holders than its new size', async () => {
  const semaphore = new Semaphore(3);
  let entered = 0;
  for (let count = 0; count < 7; count += 1) void semaphore.acquire().then(() => (entered += 1));
  const after = async (change: () => void) => {
    change();
    await turn();
    return entered;
  };
  assert.equal(await after(() => semaphore.resize(1)), 3);
  assert.equal(await after(() => semaphore.release()), 3);
  assert.equal(await after(() => semaphore.release()), 3);
  assert.equal(await after(() => semaphore.release()), 4);
  assert.equal(await after(() => semaphore.resize(3)), 6);
});
