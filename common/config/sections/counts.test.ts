import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Platform } from '../kinds.ts';
import { resolveSettings } from '../settings.ts';
import { countsOf, parseCounts } from './counts.ts';

const countsWith = (values: object, platform: Platform = 'local') =>
  countsOf(resolveSettings([{ source: 'test', values }], platform).settings);

test('the default replica counts depend on the platform and the Redis topology', () => {
  assert.deepEqual(countsWith({}), { web: 2, edge: 2, redis: 3, sentinel: 3, reader: 0 });
  assert.deepEqual(countsWith({}, 'kubernetes'), {
    web: 3,
    edge: 2,
    redis: 3,
    sentinel: 3,
    reader: 0,
  });
  assert.deepEqual(countsWith({ 'redis.layer': 'double' }), {
    web: 2,
    edge: 2,
    redis: 2,
    sentinel: 0,
    reader: 0,
  });
  assert.equal(countsWith({ 'redis.layer': 'double', 'redis.replicas': 4 }).redis, 4);
});

test('rejects replica counts that are too low for high availability or too high for the platform', () => {
  assert.throws(
    () => countsWith({ 'redis.replicas': 1 }),
    /redis\.replicas \(test\): 1 is not highly available/,
  );
  assert.throws(() => countsWith({ 'web.replicas': 25 }), /25 is too many: .* room for 22/);
  assert.equal(countsWith({ 'web.replicas': 25 }, 'kubernetes').web, 25);
});

test('parses `holdfast scale` arguments such as web=5, with synonyms and in any letter case', () => {
  assert.deepEqual(
    parseCounts(['web=5', 'Redis=4', 'sentinels=5', 'nginx=3', 'mysql=3', 'web=5', 'readers=0']),
    {
      web: 5,
      redis: 4,
      sentinel: 5,
      edge: 3,
      reader: 0,
    },
  );
});

for (const [words, message] of [
  ['web=1', /web=1 is not highly available: .* while one restarts/],
  ['edge=0', /edge=0 is not highly available/],
  ['redis=1', /redis=1 is not highly available/],
  ['sentinel=2', /no majority/],
  ['mysql=5', /MySQL always has 3 members/],
  ['edge=6', /room for 5/],
  ['reader=10', /room for 9/],
  ['wep=3', /Did you mean web\?/],
  ['constructor=3', /Expected web, edge, redis, sentinel/],
  ['web', /not TIER=COUNT/],
  ['web=2.5', /not TIER=COUNT/],
  ['web=-2', /not TIER=COUNT/],
  ['web=3 web=4', /given twice/],
] as const)
  test(`holdfast scale rejects the arguments ${words}`, () => {
    assert.throws(() => parseCounts(words.split(' '), 'local'), { name: 'UsageError', message });
  });
