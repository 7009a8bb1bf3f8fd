import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { SyncProxies } from './sync-proxies.ts';

const ROUND_MS = 250;

/** The times at which a proxy is polled during ten seconds. */
async function pollTimes(pace, syncError = null) {
  let now = 0;
  const times = [];
  const poll = async () => {
    times.push(now);
    return { syncError, isStopping: false, syncingMs: null };
  };
  const platform = { syncProxies: new Map([['mysql-1', { routes: [], poll }]]) };
  const proxies = new SyncProxies(platform, { now: () => now }, () => {});
  for (; now <= 10_000; now += ROUND_MS) {
    proxies.poll([], pace, () => 0);
    await settled();
  }
  return times;
}

const EVERY_ROUND = Array.from({ length: 41 }, (_, round) => round * ROUND_MS);

test('a proxy is polled in every round while there are writes', async () => {
  assert.deepEqual(await pollTimes('active'), EVERY_ROUND);
});

test('a healthy proxy is polled every five seconds at rest', async () => {
  assert.deepEqual(await pollTimes('resting'), [0, 5000, 10_000]);
});

test('a proxy with a problem is polled in every round, also at rest', async () => {
  assert.deepEqual(await pollTimes('resting', 'a sync failed'), EVERY_ROUND);
});
