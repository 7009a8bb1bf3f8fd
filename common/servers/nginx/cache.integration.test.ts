import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { suite, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { NginxTtl } from '../../../service/http/response-cache.ts';
import {
  ask,
  isProblem,
  startNginx,
  startUpstream,
  type Seen,
} from '../../../testing/harness/nginx.ts';

const LIMIT = { timeout: 30_000 };

/**
 * Mimics the API: marks a response as cacheable until the time in nginx's X-Edge-Until request
 * header.
 */
const kept = ({ headers }: Seen, response: ServerResponse): ServerResponse =>
  response.setHeader('x-accel-expires', String(headers['x-edge-until']));

/** Waits for the next wall-clock second, when cached responses expire. */
const nextSecond = (): Promise<unknown> => sleep(1020 - (Date.now() % 1000));

async function expiry(cacheSeconds: number): Promise<void> {
  for (let second = 0; second < cacheSeconds; second += 1) await nextSecond();
}

/** Sends a GET that must succeed, and returns its body, X-Cache and X-Freshness as one string. */
async function shown(port: number, sent = {}): Promise<string> {
  const { status, body, headers } = await ask(port, { headers: sent });
  assert.equal(status, 200);
  return [body, headers['x-cache'], headers['x-freshness'] ?? 'fresh'].join(', ');
}

// These tests mostly wait for cache entries to expire, so they run concurrently.
suite('the cache of nginx', { concurrency: true }, () => {
  test(
    'with a 1 s TTL, nginx caches a response only until the end of the current clock second',
    LIMIT,
    async () => {
      const upstream = await startUpstream();
      upstream.respond = (seen, response) =>
        kept(seen, response).setHeader('cache-control', 'no-cache').end(String(Date.now()));
      const { port } = await startNginx([upstream]);
      const seen = new Map<string, number>();
      const end = Date.now() + 3000;
      while (Date.now() < end) {
        const sentAt = Date.now();
        const { body, headers } = await ask(port);
        const kind = String(headers['x-cache']);
        seen.set(kind, (seen.get(kind) ?? 0) + 1);
        assert.equal(headers['x-freshness'], undefined);
        assert.ok(sentAt - Number(body) <= 1000, `${kind} of ${sentAt - Number(body)} ms`);
        await sleep(10);
      }
      assert.deepEqual([...seen.keys()].sort(), ['EXPIRED', 'HIT', 'MISS']);
      const hits = seen.get('HIT') ?? 0;
      assert.ok(
        hits > 10 * (upstream.seen.length - 1),
        `${hits} hits, asked ${upstream.seen.length} times`,
      );
    },
  );

  test(
    'with a 2 s TTL, nginx never serves a cached response that is older than the TTL',
    LIMIT,
    async () => {
      const upstream = await startUpstream();
      upstream.respond = (seen, response) => {
        assert.equal(seen.headers['x-edge-until'], undefined);
        response.end(String(Date.now()));
      };
      const { port } = await startNginx([upstream], { cacheSeconds: 2 });
      let oldest = 0;
      const end = Date.now() + 5000;
      while (Date.now() < end) {
        const sentAt = Date.now();
        oldest = Math.max(oldest, sentAt - Number((await ask(port)).body));
        await sleep(10);
      }
      assert.ok(oldest > 1000 && oldest <= 2000, `${oldest} ms`);
    },
  );

  for (const cacheSeconds of [1, 2]) {
    test(
      `nginx renews an expired cache entry when Koa responds with 304 Not Modified (TTL ${cacheSeconds} s)`,
      LIMIT,
      async () => {
        const upstream = await startUpstream();
        let version = 1;
        upstream.respond = (seen, response) => {
          response.setHeader('etag', `"${version}"`);
          if (cacheSeconds === 1) kept(seen, response);
          if (seen.headers['if-none-match'] === `"${version}"`) response.writeHead(304).end();
          else response.end(`version ${version}`);
        };
        const { port } = await startNginx([upstream], { cacheSeconds });
        const ofHit = cacheSeconds > 1 ? 'edge-cache' : 'fresh';
        await nextSecond();
        assert.equal(await shown(port), 'version 1, MISS, fresh');
        await expiry(cacheSeconds);
        assert.equal(await shown(port), 'version 1, REVALIDATED, fresh');
        assert.equal(await shown(port), `version 1, HIT, ${ofHit}`);
        await expiry(cacheSeconds);
        version = 2;
        assert.equal(await shown(port), 'version 2, EXPIRED, fresh');
        assert.equal(await shown(port), `version 2, HIT, ${ofHit}`);
        assert.equal(upstream.seen.length, 3);
      },
    );

    test(
      `nginx refreshes an expired cache entry when 50 requests for that entry arrive at once (TTL ${cacheSeconds} s)`,
      LIMIT,
      async () => {
        const upstream = await startUpstream();
        const edgeTtl = new NginxTtl();
        upstream.respond = (seen, response) => {
          const status = seen.headers['if-none-match'] === undefined ? 200 : 304;
          const until = edgeTtl.until(seen, status, performance.now());
          if (until !== undefined) response.setHeader('x-accel-expires', until);
          // Delay the response, so that all requests of the burst are in flight at the same time.
          const body = status === 200 ? 'ok' : undefined;
          setTimeout(() => response.writeHead(status, { etag: '"1"' }).end(body), 100);
        };
        const { port } = await startNginx([upstream], { cacheSeconds });
        const kinds = async (count: number): Promise<readonly string[]> => {
          const responses = await Promise.all(Array.from({ length: count }, () => ask(port)));
          return [...new Set(responses.map(({ headers }) => String(headers['x-cache'])))];
        };
        for (const first of ['MISS', 'REVALIDATED']) {
          await expiry(cacheSeconds);
          assert.deepEqual(await kinds(50), [first]);
          assert.deepEqual(await kinds(50), ['HIT']);
        }
        assert.equal(upstream.seen.length, 100);
      },
    );
  }

  test(
    'nginx bypasses its cache for a client that has just written, and does not cache responses that are marked as stale',
    LIMIT,
    async () => {
      const upstream = await startUpstream();
      let version = 0;
      upstream.respond = (seen, response) =>
        kept(seen, response)
          .setHeader('x-freshness', 'no-primary')
          .end(`version ${(version += 1)}`);
      const { port } = await startNginx([upstream]);
      await nextSecond();
      assert.equal(await shown(port), 'version 1, MISS, no-primary');
      assert.equal(await shown(port), 'version 2, MISS, no-primary');
      upstream.respond = (seen, response) => kept(seen, response).end(`version ${(version += 1)}`);
      await nextSecond();
      assert.equal(await shown(port), 'version 3, MISS, fresh');
      assert.equal(await shown(port, { cookie: 'holdfast_seen=1:7' }), 'version 4, BYPASS, fresh');
      assert.equal(await shown(port, { 'cache-control': 'no-cache' }), 'version 5, BYPASS, fresh');
      assert.equal(await shown(port), 'version 5, HIT, fresh');
      assert.match(await shown(port, { cookie: 'a=b; holdfast_seen_2=1' }), /BYPASS/);
      assert.doesNotMatch(await shown(port, { cookie: 'not_holdfast_seen=1' }), /BYPASS/);
    },
  );

  test(
    'while Koa is down, nginx serves reads from stale cache entries, and responds to writes with 502',
    LIMIT,
    async () => {
      const upstream = await startUpstream();
      upstream.respond = (seen, response) => kept(seen, response).end('ok');
      const { port } = await startNginx([upstream]);
      await nextSecond();
      assert.equal((await ask(port)).headers['x-cache'], 'MISS');
      await upstream.close();
      await nextSecond();
      assert.equal(await shown(port), 'ok, STALE, edge-stale');
      isProblem(await ask(port, { path: '/api/property/1' }), 502);
      isProblem(await ask(port, { method: 'POST', body: '{}' }), 502);
    },
  );

  test(
    'nginx caches only API responses, and caches nothing when its cache is disabled',
    LIMIT,
    async () => {
      const upstream = await startUpstream();
      const cached = await startNginx([upstream]);
      const uncached = await startNginx([upstream], { cacheSeconds: 0 });
      for (const round of [1, 2]) {
        assert.equal(
          (await ask(cached.port, { path: '/readyz' })).headers['x-cache'],
          undefined,
          `round ${round}`,
        );
        assert.equal((await ask(uncached.port)).headers['x-cache'], undefined, `round ${round}`);
      }
      assert.equal(upstream.seen.length, 4);
    },
  );
});
