import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairShare } from './fair-share.ts';

/** The delays (ms) of commits with these costs, at a limit of 10,000 cost units per second. */
function delays(costs: readonly number[], eachTick?: (share: FairShare<number>) => void) {
  const share = new FairShare<number>();
  const result: number[] = [];
  for (const [index, cost] of costs.entries()) share.add(index, cost);
  for (let ms = 10; share.waiting.size > 0; ms += 10) {
    eachTick?.(share);
    for (const index of share.advance(10, 10_000)) result[index] = ms;
  }
  return result;
}

test('flow control divides the allowed write rate equally among the commits that it delays', () => {
  assert.deepEqual(delays([3000, 1000]), [400, 200]);
});

test('flow control delays a huge commit by five seconds at most, without holding up other commits', () => {
  assert.deepEqual(delays([1e9, 100]), [5000, 20]);
});

test('flow control lets small commits go first, without starving a large commit or exceeding the write limit', () => {
  let admitted = 0;
  const flood = (share: FairShare<number>): void => {
    while (share.admits({ cost: 10, sinceMs: 1 }, 10_000)) admitted += 10;
  };
  assert.deepEqual(delays([5000], flood), [1000]);
  assert.equal(admitted, 7450);
});

test('flow control does not delay a session that writes very little, however low the write rate limit is', () => {
  const share = new FairShare();
  assert.equal(share.admits({ cost: 11, sinceMs: 110 }, 1), true);
  assert.equal(share.admits({ cost: 11, sinceMs: 1 }, 1), false);
});
