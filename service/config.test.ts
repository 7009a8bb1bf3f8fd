import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deprecationHint } from './compat.ts';
import { readServiceConfig } from './config.ts';

const SETTINGS = {
  MYSQL_MEMBERS: 'mysql-0=127.0.0.1:18000/18010',
  MYSQL_SERVICE_PASSWORD: 'x',
  REDIS_PASSWORD: 'x',
  COOKIE_SECRET: 'sixteen letters.',
};
const SENTINELS = { REDIS_SENTINELS: '127.0.0.1:18030' };

test('validates the deprecated tuning variables of holdfast 0.1.0, and lists those that are set in one warning', () => {
  const env = { ...SETTINGS, ...SENTINELS, MYSQL_POOL_SIZE: '5', CACHE_TTL_S: '60' };
  const { poolSize, cacheTtlS, writeDeadlineMs } = readServiceConfig(env);
  assert.deepEqual([poolSize, cacheTtlS, writeDeadlineMs], [5, 60, 10_000]);
  assert.throws(() => readServiceConfig({ ...env, READ_DEADLINE_MS: '0' }), /READ_DEADLINE_MS/);
  assert.equal(
    deprecationHint(env),
    'Deprecated, but still in effect: MYSQL_POOL_SIZE (default 40), CACHE_TTL_S (default 3600).' +
      ' Unset to use the default.',
  );
  assert.equal(deprecationHint(SETTINGS), '');
  assert.match(deprecationHint({ COLD_START_MS: '0' }), /^COLD_START_MS is ignored/);
});

test('the CACHE variable determines which Redis settings are required, and all missing settings are reported together', () => {
  for (const cache of [undefined, '', 'sentinel'])
    assert.equal(
      readServiceConfig({ ...SETTINGS, ...SENTINELS, CACHE: cache }).cacheLayer,
      'sentinel',
    );
  for (const cache of ['double', 'sharded'])
    assert.throws(
      () => readServiceConfig({ ...SETTINGS, ...SENTINELS, CACHE: cache, REDIS_PASSWORD: '' }),
      {
        problems: [
          'REDIS_SERVERS is not set: Redis servers, for CACHE=double and sharded: HOST:PORT,' +
            ' separated by commas.',
          'REDIS_PASSWORD is not set: password of holdfast_service in Redis.',
        ],
      },
    );
});
