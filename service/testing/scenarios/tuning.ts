import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { waitFor } from '../../../drills/harness/wait.ts';
import { onReplicas, post, stack } from '../../../testing/fixtures/service/shared-stack.ts';
import { ask } from '../http.ts';

test(
  'the deprecated tuning variables of holdfast 0.1.0 still take effect',
  { timeout: 60_000 },
  async (t) => {
    const web = await stack.startWeb('tuned', {
      WRITE_DEADLINE_MS: '5100',
      SLOW_REQUEST_MS: '1',
      CACHE_TTL_S: '90000',
    });
    t.after(() => web.kill('SIGKILL'));
    assert.equal(web.log().match(/^Deprecated, but still in effect: /gm)?.length, 1);

    const { host, port } = await stack.redis.master();
    const redis = new Redis({ host, port, password: stack.redis.passwords.password });
    t.after(() => redis.disconnect());
    let start = 7000;
    await waitFor('a response in Redis with the longer TTL', async () => {
      await ask(web.url, `/api/property?start=${(start += 1)}`);
      const [key = ''] = await redis.keys(`*:list:10:${start}`);
      return (await redis.ttl(key)) > 3600;
    });
    await waitFor('Redis to be usable', async () =>
      /^holdfast_cache_redis_usable 1$/m.test(await web.metrics()),
    );

    // Send a write that has already waited 5 s in nginx. That uses up this test's short
    // WRITE_DEADLINE_MS, so the write must fail without a retry. With the default deadline, 5 s
    // would remain, and the service would ask nginx to retry the write.
    await onReplicas('freeze');
    t.after(() => onReplicas('thaw'));
    const waited = { 'x-request-id': 'ef'.repeat(16), 'x-waited': '5.000' };
    const { status, headers } = await post('tuned', waited, web);
    await onReplicas('thaw');
    assert.deepEqual([status, headers['x-accel-redirect']], [503, undefined]);
    await waitFor('the slow request in the log', () =>
      /"status":503.*"Slow request"/.test(web.log()),
    );
    assert.equal((await post('after the tuned process')).status, 201);
  },
);
