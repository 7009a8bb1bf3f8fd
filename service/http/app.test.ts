import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get as begin } from 'node:http';
import { type TestContext, test } from 'node:test';
import { createLog } from '../../common/log.ts';
import { type Client, Unavailable } from '../../common/mysql-client/index.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import type { PageCache, PageRead } from '../cache/pages.ts';
import { createMetrics } from '../metrics.ts';
import { routes } from '../property/routes.ts';
import { rowKey } from '../property/sql.ts';
import { ask, listen } from '../testing/http.ts';
import { createApp } from './app.ts';
import { SeenCookie } from './headers.ts';

// Tests how the HTTP layer handles reads, with a stubbed cache. The cache's own tests are in
// service/cache.

const LIMIT = { timeout: 20_000 };
const SECRET = 'a secret for tests only';
const LIST = '/api/property?limit=1';
const POSITION = { epoch: 1, serverUuid: '3e11fa47-71ca-11e1-9e33-c80aa9429562', n: 7 };
const ETAG = `"${'ab'.repeat(16)}"`;
const pageOf = (body: string, more: Partial<PageRead> = {}): PageRead => ({
  body,
  headers: { etag: ETAG },
  extent: { table: 'property', kind: 'row', id: 1 },
  position: POSITION,
  source: 'replica',
  ...more,
});

/** Starts the app with the given cache stub. */
async function serve(t: TestContext, cache: Partial<PageCache>) {
  const whole: PageCache = {
    read: () => Promise.reject(new Error('not expected')),
    check: () => Promise.resolve('outdated'),
    ...cache,
  };
  const app = createApp({
    resources: [routes],
    db: undefined as unknown as Client,
    cache: whole,
    memorySize: 10_000,
    secret: SECRET,
    stopping: new AbortController().signal,
    log: createLog('test', 'silent'),
    metrics: createMetrics(),
    readDeadlineMs: 1500,
  });
  const url = await listen(t, app);
  return { url, get: (headers = {}, path = LIST) => ask(url, path, { headers }) };
}

test(
  'the API serves a cached response from process memory until the response becomes stale',
  LIMIT,
  async (t) => {
    let reads = 0;
    let state = 'current' as Awaited<ReturnType<PageCache['check']>>;
    const { get } = await serve(t, {
      read: () => Promise.resolve(pageOf(`[${(reads += 1)}]`)),
      check: () => Promise.resolve(state),
    });
    const { status, body, headers } = await get();
    assert.deepEqual([status, body, headers.etag], [200, '[1]', ETAG]);
    assert.equal(headers['content-type'], 'application/json; charset=utf-8');
    const id = 'cd'.repeat(16);
    const second = await get({ 'x-request-id': id, 'x-waited': '0.000' });
    assert.deepEqual([second.body, second.headers['x-request-id']], ['[1]', id]);
    assert.equal(second.headers['x-freshness'], undefined);
    assert.equal((await get({}, '/api/property?limit=2')).body, '[2]', 'another URL');
    state = 'may be old';
    const old = await get();
    assert.deepEqual([old.body, old.headers['x-freshness']], ['[1]', 'no-primary']);
    state = 'outdated';
    assert.equal((await get()).body, '[3]');
  },
);

const KNOWN = { 'if-none-match': `W/"x", ${ETAG}`, 'x-edge-until': '@1765951200' };

test('a matching If-None-Match gets 304, with X-Accel-Expires for nginx', LIMIT, async (t) => {
  const { get } = await serve(t, {
    read: () => Promise.resolve(pageOf('[1]')),
    check: () => Promise.resolve('current'),
  });
  for (const round of ['from the route', 'from the cache']) {
    const { status, body, headers } = await get(KNOWN);
    assert.deepEqual([status, body, headers.etag], [304, '', ETAG], round);
    assert.equal(headers['x-accel-expires'], '@1765951200', round);
  }
});

test(
  'a possibly stale response is sent with 200 even if its ETag matches, and without the X-Accel-Expires header that lets nginx cache it',
  LIMIT,
  async (t) => {
    const { get } = await serve(t, {
      read: () => Promise.resolve(pageOf('[1]', { freshness: 'no-primary' })),
    });
    const { status, body, headers } = await get(KNOWN);
    assert.deepEqual([status, body, headers['x-freshness']], [200, '[1]', 'no-primary']);
    assert.equal(headers['x-accel-expires'], undefined);
  },
);

test('a possibly stale 404 has the X-Freshness header', LIMIT, async (t) => {
  for (const freshness of ['no-primary', undefined] as const) {
    const page = pageOf('', { ...(freshness && { freshness }) });
    const { get } = await serve(t, { read: () => Promise.resolve(page) });
    const { status, headers } = await get({}, '/api/property/7');
    assert.deepEqual([status, headers['x-freshness']], [404, freshness]);
  }
});

test(
  'a read passes two values to the response cache: the replication position in the read-your-writes cookie, and whether Cache-Control is no-cache',
  LIMIT,
  async (t) => {
    const calls: unknown[] = [];
    const { get } = await serve(t, {
      read: (_key, _fill, { seen, newest }) => {
        calls.push([seen, newest]);
        return Promise.resolve(pageOf('[1]'));
      },
    });
    const cookie = new SeenCookie(SECRET).write(POSITION).split(';')[0] ?? '';
    await get({ cookie });
    for (const directive of ['no-cache', 'max-age=0, No-Cache'])
      await get({ 'cache-control': directive });
    await get({ cookie: cookie.replace('1.7', '9.9') });
    const newest = [undefined, true];
    assert.deepEqual(calls, [[POSITION, false], newest, newest, [undefined, false]]);
  },
);

test(
  'an API process that can reach no MySQL member tells nginx to retry the read on another process, until the request has waited six seconds',
  LIMIT,
  async (t) => {
    const responseTo = async (reason: Error, waited?: string): Promise<unknown> => {
      const read = (): Promise<never> => Promise.reject(reason);
      const { get } = await serve(t, { read });
      const held = waited && { 'x-request-id': 'ab'.repeat(16), 'x-waited': waited };
      const { status, headers } = await get({ ...held });
      return [status, headers['x-accel-redirect']];
    };
    const unreachable = new Unavailable('nobody');
    assert.deepEqual(await responseTo(unreachable, '0.004'), [503, '@again']);
    assert.deepEqual(await responseTo(unreachable, '6.000'), [503, '@again']);
    assert.deepEqual(await responseTo(unreachable, '6.001'), [503, undefined]);
    assert.deepEqual(await responseTo(unreachable), [503, undefined]);
    assert.deepEqual(await responseTo(new TypeError('a defect'), '0.004'), [500, undefined]);
  },
);

test(
  'queues reads beyond the concurrency limit, and skips those whose client disconnected',
  LIMIT,
  async (t) => {
    const served: string[] = [];
    const holding = Promise.withResolvers<void>();
    t.after(() => holding.resolve());
    const { url, get } = await serve(t, {
      read: async (key) => {
        served.push(key);
        await holding.promise;
        return pageOf('[]');
      },
    });
    const first = Array.from({ length: 120 }, (_, id) => get({}, `/api/property/${id + 1}`));
    await waitFor('120 reads', () => served.length === 120);
    const leaver = begin(`${url}/api/property/200`, { agent: false }).on('error', () => undefined);
    await once(leaver, 'finish');
    const stayer = get({}, '/api/property/300');
    assert.equal((await get({}, '/healthz')).status, 200, 'health does not wait');
    const post = await ask(url, '/api/property', { method: 'POST', body: {} });
    assert.equal(post.status, 422, 'nor does a write');
    leaver.destroy();
    // This round trip ensures that the server has noticed the disconnect.
    assert.equal((await get({}, '/healthz')).status, 200);
    holding.resolve();
    await Promise.all([...first, stayer]);
    assert.deepEqual(served.slice(120), [rowKey(300)]);
  },
);
