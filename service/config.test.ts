import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readServiceConfig } from './config.ts';

const SETTINGS = {
  MYSQL_MEMBERS: 'mysql-0=127.0.0.1:18000/18010',
  MYSQL_SERVICE_PASSWORD: 'x',
  REDIS_PASSWORD: 'x',
  COOKIE_SECRET: 'sixteen letters.',
};
const SENTINELS = { REDIS_SENTINELS: '127.0.0.1:18030' };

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
