import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../../drills/harness/wait.ts';
import { ask, isProblem, startNginx, startUpstream } from '../../../testing/harness/nginx.ts';
import { groupMembers, signalProcess } from '../../system/processes.ts';
import { testNginx } from './health.ts';

const put = (port: number, price: number) => ask(port, { method: 'PUT', body: { price } });

async function start() {
  const upstream = await startUpstream();
  const nginx = await startNginx([upstream], { cacheSeconds: 2 });
  const selfTest = () => testNginx({ host: '127.0.0.1', port: nginx.healthPort });
  return { upstream, selfTest, ...nginx };
}

test(
  'after a long pause, refuses the writes that have waited',
  { concurrency: true },
  async (t) => {
    const pausing = (what: string, isPaused: (program: string) => boolean) =>
      t.test(what, { skip: process.platform !== 'linux' && 'needs /proc' }, async () => {
        const { upstream, port, server, selfTest } = await start();
        const paused = groupMembers(server.pid).filter(({ program }) => isPaused(program));
        for (const { pid } of paused) signalProcess(pid, 'SIGSTOP');
        const [write, read] = [put(port, 200), ask(port)];
        await sleep(10_000);
        const health = selfTest();
        await sleep(200);
        for (const { pid } of paused) signalProcess(pid, 'SIGCONT');
        assert.match((await health).problem ?? '', /^refuses writes/);
        isProblem(await write, 503);
        assert.equal((await read).status, 200);
        await waitFor('writes to resume', async () => (await put(port, 300)).status === 200);
        const writes = upstream.seen.filter(({ method }) => method === 'PUT');
        assert.deepEqual(
          writes.map(({ body }) => body),
          ['{"price":300}'],
        );
      });
    await Promise.all([
      pausing('together with its watchdog', () => true),
      pausing('without its watchdog', (program) => !/\/(\w*sh|sleep)$/.test(program)),
    ]);
  },
);

test('serves while its directories are missing, and then caches again', async () => {
  const { port, directory, selfTest } = await start();
  await ask(port, { path: '/api/cached' });
  for (const name of ['cache', 'lease', 'proxy'])
    rmSync(join(directory, name), { recursive: true });
  assert.equal((await ask(port, { path: '/api/cached' })).body, 'ok');
  assert.equal((await put(port, 1)).status, 200);
  await waitFor('a cache hit', async () => (await ask(port)).headers['x-cache'] === 'HIT');
  assert.ok(existsSync(join(directory, 'lease')));
  assert.equal((await selfTest()).problem, undefined);
});

test('the self-test fails without a connection to Koa, but not because Koa is slow', async () => {
  const { upstream, selfTest } = await start();
  upstream.respond = () => undefined;
  assert.equal((await selfTest()).canServe, true);
  await upstream.close();
  const { canServe, problem } = await selfTest();
  assert.deepEqual([canServe, problem], [false, 'cannot connect to any API process']);
});
