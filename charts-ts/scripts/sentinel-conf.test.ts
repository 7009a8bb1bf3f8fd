import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { suite, test } from 'node:test';
import { MAX_COUNTS } from '../../common/config/sections/counts.ts';
import { DEFAULTS } from '../../common/config/settings.ts';
import { MAX_REDIS_PODS } from '../../common/deployment/kubernetes.ts';
import { sentinelId } from '../../common/servers/redis/settings.ts';
import { redisFiles } from '../components/redis.ts';

const LIMIT = { timeout: 20_000 };
const SHELLS = ['dash', 'bash'].filter((shell) => spawnSync(shell, ['-c', ':']).status === 0);
const env = {
  PATH: process.env['PATH'] ?? '',
  MASTER_NAME: 'holdfast',
  SERVERS_DOMAIN: 'svc',
  REDIS_PORT: '6379',
  SENTINEL_PORT: '26379',
};
const files = redisFiles(DEFAULTS);

for (const shell of SHELLS) {
  const made = (pod: string, master: string): readonly string[] =>
    execFileSync(
      shell,
      [
        '-uc',
        `${files['access.sh']}\npassword() { echo "secret-$1"; }\n${files['sentinel-conf.sh']}\nsentinel_conf ${master}`,
      ],
      {
        env: { ...env, POD_NAME: pod },
        encoding: 'utf8',
        timeout: 10_000,
        stdio: ['ignore', 'pipe', 'inherit'],
      },
    ).split('\n');
  const known = (lines: readonly string[]): readonly string[] =>
    lines.filter((line) => line.startsWith('sentinel known-'));

  suite(`with ${shell}`, LIMIT, () => {
    test("a Sentinel's generated configuration lists the other Sentinels and the Redis replicas as known peers", () => {
      const lines = made('sentinel-1', 'redis-0.svc');
      for (const line of [
        `sentinel myid ${sentinelId('sentinel-1')}`,
        'sentinel announce-ip sentinel-1.svc',
        'sentinel monitor holdfast redis-0.svc 6379 2',
        'sentinel config-epoch holdfast 0',
        'sentinel down-after-milliseconds holdfast 2000',
        'sentinel auth-pass holdfast "secret-redis"',
        'sentinel sentinel-pass "secret-redis"',
        'requirepass "secret-redis"',
      ])
        assert.ok(lines.includes(line), line);
      assert.ok(
        lines.some((line) => /^user holdfast_service .* >secret-redis_service$/.test(line)),
      );
      assert.deepEqual(known(lines), [
        'sentinel known-replica holdfast redis-1.svc 6379',
        'sentinel known-replica holdfast redis-2.svc 6379',
        `sentinel known-sentinel holdfast sentinel-0.svc 26379 ${sentinelId('sentinel-0')}`,
        `sentinel known-sentinel holdfast sentinel-2.svc 26379 ${sentinelId('sentinel-2')}`,
      ]);
    });

    test('a Sentinel added by scaling is configured to monitor the current Redis master', () => {
      const lines = made('sentinel-4', 'redis-3.svc');
      assert.ok(lines.includes('sentinel monitor holdfast redis-3.svc 6379 2'));
      assert.ok(lines.includes('sentinel config-epoch holdfast 3'));
      assert.deepEqual(
        known(lines).map((line) => line.split(' ')[3]),
        [
          'redis-0.svc',
          'redis-1.svc',
          'redis-2.svc',
          'sentinel-0.svc',
          'sentinel-1.svc',
          'sentinel-2.svc',
        ],
      );
    });
  });
}

test('the limits for scaling Redis and Sentinel equal the number of pods that have their own Kubernetes Service', () => {
  const { redis, sentinel } = MAX_COUNTS.kubernetes;
  assert.deepEqual([redis, sentinel], [MAX_REDIS_PODS, MAX_REDIS_PODS]);
});
