import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, readdirSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../../drills/harness/wait.ts';
import { ask, startNginx, startUpstream } from '../../../testing/harness/nginx.ts';
import { NEEDS_MOUNT, SmallVolume } from '../../../testing/harness/small-volume.ts';
import { testNginx } from './health.ts';

const OPTIONS = { skip: NEEDS_MOUNT, timeout: 60_000 };
const MIB = 2 ** 20;

/** Starts an nginx whose upstream responds to `/api/BYTES` with that many bytes. */
async function start() {
  const upstream = await startUpstream();
  upstream.respond = ({ url }, response) =>
    response.end('x'.repeat(Number(/\d+/.exec(url)?.[0] ?? 2)));
  const nginx = await startNginx([upstream], { cacheSeconds: 60 });
  const { port, healthPort } = nginx;
  const problem = async () => (await testNginx({ host: '127.0.0.1', port: healthPort })).problem;
  let serial = 0;
  const readNew = async (bytes: number): Promise<void> => {
    const { status, body } = await ask(port, { path: `/api/${bytes}?${(serial += 1)}` });
    assert.deepEqual([status, body.length], [200, bytes]);
  };
  const untilCached = () =>
    waitFor('a cache hit', async () => {
      const path = `/api/2?${(serial += 1)}`;
      await ask(port, { path });
      return (await ask(port, { path })).headers['x-cache'] === 'HIT';
    });
  return { ...nginx, upstream, problem, readNew, untilCached };
}

function mount(t: TestContext, directory: string, bytes: number): SmallVolume {
  const volume = new SmallVolume(directory, bytes);
  t.after(() => volume[Symbol.dispose]());
  return volume;
}

suite('nginx on a small volume', { concurrency: true }, () => {
  test('serves while the volume of its cache is full, and names it', OPTIONS, async (t) => {
    const { directory, problem, readNew, untilCached } = await start();
    const cache = join(directory, 'cache');
    const volume = mount(t, cache, 8 * MIB);
    await untilCached();
    {
      using _full = volume.fill();
      await waitFor('the problem', async () => (await problem()) !== undefined);
      assert.equal(
        await problem(),
        `serves without its cache, because the volume of ${cache} is nearly full or not writable. Free disk space`,
      );
      for (const bytes of [10, 50_000, 900_000, 20 * MIB]) await readNew(bytes);
    }
    await untilCached();
    assert.equal(await problem(), undefined);
  });

  test('serves five volumes of responses, and one larger than the volume', OPTIONS, async (t) => {
    const { directory, readNew, untilCached } = await start();
    mount(t, join(directory, 'cache'), 16 * MIB);
    await untilCached();
    // The watchdog notices the new volume at its next check.
    await sleep(2500);
    for (let count = 0; count < 400; count += 1) await Promise.all([readNew(210_000), sleep(10)]);
    await readNew(20 * MIB);
    await untilCached();
  });

  test('forwards the largest body in the smallest chunks without a disk', OPTIONS, async (t) => {
    const { directory, port, upstream } = await start();
    using _full = mount(t, join(directory, 'client_body'), MIB).fill();
    const sent = request({ port, host: '127.0.0.1', method: 'POST', path: '/api/2' });
    const responded = once(sent, 'response');
    for (let count = 0; count < 102_400; count += 1) sent.write('x');
    sent.end();
    const [response] = (await responded) as [IncomingMessage];
    assert.deepEqual([response.statusCode, await text(response)], [200, 'xx']);
    assert.equal(upstream.seen.at(-1)?.body.length, 102_400);
  });

  test('empties a cache that has outgrown its limit on a large volume', OPTIONS, async (t) => {
    const { directory, untilCached } = await start();
    const cache = join(directory, 'cache');
    mount(t, cache, 4096 * MIB);
    await untilCached();
    await sleep(2500);
    // nginx neither counts nor deletes the temporary file of a worker that was killed.
    const left = `${'0'.repeat(32)}.0000000001`;
    // The watchdog checks the size between the two parts, and the second is too small to matter alone.
    for (const mib of [310, 20]) {
      appendFileSync(join(cache, left), Buffer.alloc(mib * MIB));
      await untilCached();
      await sleep(2500);
    }
    await waitFor('the deletion', async () => !readdirSync(cache).includes(left));
    await untilCached();
  });
});
