import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoadResult } from './load/result.ts';
import { alternate, loadRow } from './rounds.ts';

const result = (perSecond: number, failed = 0): LoadResult => ({
  perSecond,
  p99Ms: perSecond / 10,
  failed,
});

test('a benchmark warms up each variant, runs each variant once per round, and reverses the order every round', async () => {
  const loads: string[] = [];
  const subject = (what: string) => {
    const run = (seconds: number) => Promise.resolve(result(loads.push(`${what} ${seconds}`)));
    return { what, run };
  };
  const pace = { pairs: 2, seconds: 5, signal: AbortSignal.timeout(1000), say: () => undefined };
  const results = await alternate([subject('a'), subject('b')], pace);
  assert.deepEqual(loads, ['a 8', 'b 8', 'a 5', 'b 5', 'b 5', 'a 5']);
  assert.deepEqual(
    results.map((all) => all.map(({ perSecond }) => perSecond)),
    [
      [3, 6],
      [4, 5],
    ],
  );
});

test('a row of the benchmark report shows the median and range of all runs', () => {
  assert.deepEqual(loadRow('page', [result(90, 1), result(80), result(10, 2)]), {
    what: 'page',
    value: 80,
    unit: 'requests/s',
    range: [10, 90],
    p99Ms: 8,
    failed: 3,
  });
});
