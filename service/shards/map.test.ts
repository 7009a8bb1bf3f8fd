import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readShards, MAX_ADDRESSABLE_SHARDS } from '../../common/config/shard-access.ts';
import { hasLostRows } from './grow.ts';
import { generationOf, handoversFor, idRange, routeOf, shardOfId } from './map.ts';

const KEYS = Array.from({ length: 6000 }, (_, index) => `key ${index}`);

test('the mapping from idempotency keys to shards is stable across releases', () => {
  assert.deepEqual(
    KEYS.slice(0, 12).map((key) => routeOf(key, generationOf(4)).owner),
    [3, 1, 1, 1, 1, 1, 0, 3, 3, 2, 2, 0],
  );
});

test('each step of adding a shard moves idempotency keys only from one existing shard to the new shard', () => {
  for (const { generation, from, to } of handoversFor(6)) {
    const moved = KEYS.map((key) => [
      routeOf(key, generation - 1).owner,
      routeOf(key, generation).owner,
    ])
      .filter(([before, now]) => before !== now)
      .map(String);
    assert.deepEqual([...new Set(moved)], [`${from},${to}`]);
  }
});

test('three shards get equal shares of the idempotency keys', () => {
  const shares = Map.groupBy(KEYS, (key) => routeOf(key, generationOf(3)).owner);
  assert.deepEqual(
    [...shares.values()].map(({ length }) => Math.round(length / 200)),
    [10, 10, 10],
  );
});

test('a row id maps to the shard that owns its range, and the highest id is a safe JSON integer', () => {
  assert.deepEqual(idRange(1), { first: 17_592_186_044_417, last: 35_184_372_088_831 });
  assert.deepEqual([1, 17_592_186_044_415, 17_592_186_044_417].map(shardOfId), [0, 0, 1]);
  assert.equal(idRange(MAX_ADDRESSABLE_SHARDS - 1).last, Number.MAX_SAFE_INTEGER);
});

test('an additional shard needs its own environment variables for members and password, but inherits the CA of shard 0', () => {
  const env = {
    MYSQL_SHARDS: '2',
    MYSQL_MEMBERS: 'mysql-0=a:1/2',
    MYSQL_SERVICE_PASSWORD: 'x',
    MYSQL_CA: 'the CA',
  };
  assert.throws(() => readShards(env), /MYSQL_MEMBERS_1 is not set/);
  const more = { MYSQL_MEMBERS_1: 'mysql-0=b:1/2', MYSQL_SERVICE_PASSWORD_1: 'y' };
  assert.deepEqual(
    readShards({ ...env, ...more }).map(({ password, ca }) => [password, ca]),
    [
      ['x', 'the CA'],
      ['y', 'the CA'],
    ],
  );
});

test('a shard is detected as wiped if it lacks the new shard count after idempotency keys have started moving to the new shard', () => {
  const row = (shard: number, shards: number, generation: number) => ({
    shard,
    shards,
    generation,
    lookupMs: 0,
  });
  for (const [witness, other, expected] of [
    // Normal intermediate states while shard 2 is being added, in which no data was lost.
    [row(0, 2, 1), row(2, 1, 0), false],
    [row(0, 3, 1), row(2, 1, 0), false],
    [row(2, 3, 0), row(0, 2, 1), false],
    [row(0, 3, 2), row(2, 3, 0), false],
    [row(1, 3, 3), row(0, 2, 1), false],
    // The second shard of each pair was replaced by an empty cluster.
    [row(0, 3, 2), row(2, 1, 0), true],
    [row(1, 2, 1), row(0, 1, 0), true],
  ] as const)
    assert.equal(hasLostRows(witness, other), expected, JSON.stringify([witness, other]));
});
