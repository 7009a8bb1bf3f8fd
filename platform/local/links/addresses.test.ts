import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  membersForOperator,
  membersForWeb,
  portsOfWeb,
  redisAddresses,
  redisSettings,
} from './addresses.ts';

const DIRECT = {
  httpPort: 8000,
  basePort: 18_000,
  edgeCacheSeconds: 1,
  cacheLayer: 'sentinel',
} as const;
const LINKED = { ...DIRECT, linkPort: 19_000 };

test('without Sentinels, REDIS_SERVERS lists the Redis servers', () => {
  const linked = { ...DIRECT, linkPort: 20_000 };
  assert.deepEqual(redisSettings({ ...DIRECT, cacheLayer: 'double' }, 0, '/data'), {
    CACHE: 'double',
    REDIS_SERVERS: '127.0.0.1:18020,127.0.0.1:18021',
    REDIS_SERVERS_FILE: '/data/redis-addresses',
  });
  assert.deepEqual(redisSettings({ ...linked, cacheLayer: 'sharded' }, 0, '/data'), {
    CACHE: 'sharded',
    REDIS_SERVERS: '127.0.0.1:20020,127.0.0.1:20021',
    REDIS_SERVERS_FILE: '/data/redis-addresses-linked',
  });
  const counts = { web: 2, edge: 2, redis: 3, sentinel: 0 };
  assert.equal(
    redisAddresses({ ...linked, cacheLayer: 'sharded' }, counts, true),
    '127.0.0.1:20020,127.0.0.1:20021,127.0.0.1:20022',
  );
});

test('when the fault-injection proxies are enabled, all clients connect through them, except the API process web-1', () => {
  assert.deepEqual(
    membersForOperator(LINKED).map(({ port, adminPort }) => [port, adminPort]),
    [
      [19_000, 19_010],
      [19_001, 19_011],
      [19_002, 19_012],
    ],
  );
  assert.deepEqual(
    membersForWeb(LINKED, 0).map(({ port }) => port),
    [19_090, 19_091, 19_092],
  );
  assert.deepEqual(
    membersForWeb(LINKED, 1).map(({ port }) => port),
    [18_000, 18_001, 18_002],
  );
  assert.deepEqual(
    [portsOfWeb(DIRECT), portsOfWeb(LINKED)],
    [
      [18_040, 18_041],
      [19_040, 19_041],
    ],
  );
  const { REDIS_NAT = '', ...linked } = redisSettings(LINKED, 0, '/data');
  assert.deepEqual(linked, {
    REDIS_SENTINELS: '127.0.0.1:19030,127.0.0.1:19031,127.0.0.1:19032',
    REDIS_SENTINELS_FILE: '/data/redis-addresses-linked',
  });
  assert.match(REDIS_NAT, /^127.0.0.1:18020=127.0.0.1:19020,.*,127.0.0.1:18028=127.0.0.1:19028$/);
  assert.deepEqual(redisSettings(LINKED, 1, '/data'), {
    REDIS_SENTINELS: '127.0.0.1:18030,127.0.0.1:18031,127.0.0.1:18032',
    REDIS_SENTINELS_FILE: '/data/redis-addresses',
  });
});
