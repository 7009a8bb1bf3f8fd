import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Ended } from '../../../drills/harness/cli.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { ask, hangUp } from '../http.ts';
import { startLoad } from '../load.ts';
import { type TestWeb, runService } from '../servers.ts';
import { operator, post, stack, webs } from '../shared-stack.ts';

const LIMIT = { timeout: 60_000 };

const canWrite = (web: TestWeb): Promise<void> =>
  waitFor('the first write', async () => (await post('first', {}, web)).status === 201);

/**
 * Requests the readiness endpoint through the given HTTP agent, and returns the response's status
 * and Connection header.
 */
async function readiness({ url }: TestWeb, agent: Agent): Promise<readonly unknown[]> {
  const { status, headers } = await ask(url, '/readyz', { agent });
  return [status, headers.connection];
}

test(
  'on SIGTERM under load, the process exits and no request through nginx fails',
  LIMIT,
  async () => {
    const stopped = await stack.startWeb('stopped');
    const other = await stack.startWeb('other');
    await canWrite(stopped);
    const end = startLoad([await stack.startEdge([stopped, other])], { writers: 4, readers: 8 });
    await sleep(500);

    const kept = new Agent({ keepAlive: true, maxSockets: 1 });
    assert.deepEqual(await readiness(stopped, kept), [200, 'keep-alive']);
    const ended = stopped.kill('SIGTERM');
    await sleep(100);
    assert.deepEqual(await readiness(stopped, kept), [503, 'close']);
    await ended;
    assert.equal(await stopped.exitCode(), 0);
    await sleep(300);
    const { failures, acknowledged, reads } = await end();
    assert.deepEqual(failures, []);
    assert.ok(acknowledged.length > 0 && reads > 0);
    kept.destroy();
    await other.kill('SIGKILL');
  },
);

test(
  'on SIGTERM, a web process hands a waiting write back to nginx for a retry, but completes the write itself if the client connected directly',
  LIMIT,
  async () => {
    const web = await stack.startWeb('stopping');
    await canWrite(web);
    await operator.query('SET GLOBAL read_only = ON');
    const own = post('held', {}, web);
    const ofNginx = post('back', { 'x-request-id': 'ef'.repeat(16), 'x-waited': '0.100' }, web);
    await sleep(300);
    const ended = web.kill('SIGTERM');
    const { status, headers } = await ofNginx;
    assert.deepEqual([status, headers['x-accel-redirect']], [503, '@again']);
    assert.equal(headers.connection, 'close');
    await sleep(1000);
    await operator.query('SET GLOBAL read_only = OFF');
    assert.equal((await own).status, 201);
    hangUp();
    await ended;
    assert.equal(await web.exitCode(), 0);
  },
);

const WRONG = [
  'PORT',
  'LOG_LEVEL',
  'COOKIE_SECRET',
  'MYSQL_MEMBERS',
  'MYSQL_SERVICE_PASSWORD',
  'REDIS_SENTINELS',
];

test(
  'the service reports all invalid settings at startup, and also reports a port that is already in use',
  LIMIT,
  async () => {
    const env = { PORT: '0', LOG_LEVEL: 'loud', COOKIE_SECRET: 'hunter2' };
    const { code, stdout, stderr } = (await runService(env).catch((error) => error)) as Ended;
    assert.equal(code, 78);
    for (const variable of WRONG) assert.match(stderr, new RegExp(`^  ${variable}[: ]`, 'm'));
    assert.doesNotMatch(stdout + stderr, /hunter2/);

    const { port } = webs[0];
    const second = runService({ ...stack.environment, PORT: String(port) });
    const message = `Listening on 127\\.0\\.0\\.1:${port} failed; free the port or set another one`;
    await assert.rejects(second, { code: 1, stdout: new RegExp(message) });
  },
);
