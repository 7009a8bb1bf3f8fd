import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shardOf } from './key-sharding.ts';

const KEYS = Array.from({ length: 10_000 }, (_, id) => `/api/property/${id}`);

test('five shards get about a fifth of the keys each', () => {
  const sizes = [0, 1, 2, 3, 4].map(
    (shard) => KEYS.filter((key) => shardOf(key, 5) === shard).length,
  );
  assert.ok(
    sizes.every((size) => size > 1800 && size < 2200),
    sizes.join(),
  );
});

test('adding a cache shard moves keys only to the new shard', () => {
  const moved = KEYS.filter((key) => shardOf(key, 3) !== shardOf(key, 4));
  assert.deepEqual(new Set(moved.map((key) => shardOf(key, 4))), new Set([3]));
});
