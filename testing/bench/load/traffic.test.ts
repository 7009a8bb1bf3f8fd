import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mixed, trafficOf } from './traffic.ts';

const WRITES = [1, 2].map(
  (value) => ({ method: 'POST', path: '/w', body: `{"value":${value}}` }) as const,
);
const MIX = {
  pages: ['/a', '/b', '/c'],
  writes: WRITES,
  writeShare: 0.05,
  count: 20_000,
  seed: 3,
};

const countOf = (found: readonly unknown[]): number => found.length;

test('mixed traffic has the configured share of writes, and is reproducible from its seed', () => {
  const traffic = mixed(MIX);
  const writes = countOf(traffic.filter(({ method }) => method === 'POST'));
  assert.ok(writes > 850 && writes < 1150, String(writes));
  const second = countOf(traffic.filter((request) => request === WRITES[1]));
  assert.ok(second > 380 && second < 620, String(second));
  assert.deepEqual(mixed(MIX), traffic);
  assert.notDeepEqual(mixed({ ...MIX, seed: 4 }), traffic);
});

test('generated traffic requests page 2 half as often as page 1, and page 3 one third as often', () => {
  const traffic = mixed({ ...MIX, writes: [], count: 33_000 });
  const counts = MIX.pages.map((page) => countOf(traffic.filter(({ path }) => path === page)));
  for (const [index, expected] of [18_000, 9000, 6000].entries()) {
    assert.ok(Math.abs((counts[index] ?? 0) - expected) < 500, counts.join(', '));
  }
});

test('benchmark traffic cannot be built from an empty list of requests', () => {
  assert.throws(() => trafficOf([]), /at least one request/);
});
