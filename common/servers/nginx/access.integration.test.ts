import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type TrafficRequest,
  ask,
  isProblem,
  startNginx,
  startUpstream,
} from '../../../testing/harness/nginx.ts';
import type { AccessSettings } from './access.ts';

async function start(given: Partial<AccessSettings>) {
  const upstream = await startUpstream();
  const access = {
    auth: 'none',
    rateLimit: { perSecond: 0, burst: 1 },
    corsOrigins: '',
    ...given,
  } as const;
  const { port } = await startNginx([upstream], { access, cacheSeconds: 60 });
  return { upstream, send: (request?: TrafficRequest) => ask(port, request) };
}

const rateLimit = { perSecond: 1, burst: 2 };
const flood = async (send: (index: number) => ReturnType<typeof ask>) =>
  (await Promise.all(Array.from({ length: 30 }, (_, index) => send(index)))).filter(
    ({ status }) => status !== 200,
  );
const write = (authorization: string) => ({ method: 'POST', headers: { authorization } });

test('when reads require authentication, nginx never responds from its cache, even if Koa is down', async () => {
  const { upstream, send } = await start({ auth: 'all' });
  await send();
  await send();
  assert.equal(upstream.seen.length, 2);
  await upstream.close();
  isProblem(await send(), 502);
});

test('nginx rate-limits each bearer token separately, ignoring case and spacing in the Authorization header', async () => {
  const { upstream, send } = await start({ auth: 'writes', rateLimit });
  const refused = await flood((index) => send(write(`bEaReR ${' '.repeat(index)}first`)));
  assert.ok(refused.length > 0);
  assert.equal(upstream.seen.length, 30 - refused.length);
  for (const refusal of refused) {
    isProblem(refusal, 429);
    assert.equal(refusal.headers['retry-after'], '1');
  }
  assert.deepEqual(await flood((index) => send(write(`Bearer other-${index}`))), []);
});

test('a client cannot evade the rate limit by sending a different made-up token with each read, even on cache hits', async () => {
  const { send } = await start({ auth: 'writes', rateLimit });
  await send();
  const refused = await flood((index) => send({ headers: { authorization: `Bearer ${index}` } }));
  assert.equal(refused[0]?.status, 429);
});

test("nginx's own retries do not count against the rate limit", async () => {
  const { upstream, send } = await start({ rateLimit });
  upstream.respond = (_seen, response) => {
    if (upstream.seen.length === 1) response.destroy();
    else if (upstream.seen.length < 7)
      response.writeHead(503, { 'x-accel-redirect': '@again' }).end();
    else response.end('ok');
  };
  assert.equal((await send({ method: 'POST' })).status, 200);
  assert.equal(upstream.seen.length, 7);
});

test("CORS headers match each request's origin, also on cache hits and nginx errors", async () => {
  const origin = `https://${'long-name.'.repeat(12)}test`;
  const { upstream, send } = await start({ corsOrigins: `${origin},http://[::1]:3000` });
  const allowed = await send({ headers: { origin } });
  assert.equal(allowed.headers['access-control-allow-origin'], origin);
  assert.equal(allowed.headers['access-control-allow-credentials'], 'true');
  assert.match(allowed.headers['access-control-expose-headers'] ?? '', /ETag, Link, Location/);
  for (const foreign of [`${origin}.other.test`, origin.replace('.', 'x'), 'null']) {
    const { headers } = await send({ headers: { origin: foreign } });
    assert.deepEqual([headers['x-cache'], headers.vary], ['HIT', 'Origin']);
    assert.deepEqual(
      Object.keys(headers).filter((name) => name.startsWith('access-')),
      [],
    );
  }
  const { headers } = await send({ method: 'OPTIONS', headers: { origin: 'http://[::1]:3000' } });
  assert.equal(headers['access-control-allow-methods'], 'GET, HEAD, POST, PUT, DELETE');
  assert.match(headers['access-control-allow-headers'] ?? '', /Authorization.*Idempotency-Key/);
  await upstream.close();
  const failed = await send({ method: 'POST', headers: { origin } });
  assert.deepEqual([failed.status, failed.headers['access-control-allow-origin']], [502, origin]);
});

test('the CORS origin * allows requests from every website, but does not allow credentials', async () => {
  const { send } = await start({ corsOrigins: '*' });
  const { headers } = await send({ headers: { origin: 'https://a.test' } });
  assert.equal(headers['access-control-allow-origin'], '*');
  assert.equal(headers['access-control-allow-credentials'], undefined);
});
