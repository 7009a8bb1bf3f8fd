import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import Koa from 'koa';
import { createLog } from '../../common/log.ts';
import { builtInToken } from '../../common/security/api-token.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { sendError } from '../http/errors.ts';
import { requestKeys } from '../http/headers.ts';
import { ask, listen } from '../testing/http.ts';
import { createAccess } from './access.ts';
import { parseTokenFile } from './token-file.ts';

const A = 'a'.repeat(32);
const B = `${'b/+'.repeat(10)}==`;

/**
 * Starts an HTTP server with the access control middleware. Each response body is the key under
 * which the API would deduplicate the request: the idempotency key combined with the client name,
 * method and path.
 */
async function serve(t: TestContext, given: Partial<Parameters<typeof createAccess>[0]>) {
  const defaults = {
    auth: 'none',
    tokensFile: '',
    corsOrigins: [],
    serviceHosts: [],
    host: '127.0.0.1',
    cookieSecret: 'secret',
  } as const;
  const app = new Koa()
    .use((ctx, next) => next().catch((error: unknown) => sendError(ctx, error)))
    .use(createAccess({ ...defaults, ...given }, createLog('test', 'silent')).guard)
    .use((ctx) => void (ctx.body = requestKeys(ctx).once));
  const url = await listen(t, app.callback());
  return (method: string, headers: Record<string, string> = {}) =>
    ask(url, '/api/property', { method, headers: { 'idempotency-key': '42', ...headers } });
}

test('the token file accepts comments, quotes, several separators and a client without tokens', () => {
  const text = `# clients\n\n  shop: "${A}", ${B}  # rotating\nc=${'c'.repeat(16)}\nd\t${'d'.repeat(16)}\ngone:`;
  const { clients, problems } = parseTokenFile(text);
  assert.deepEqual(problems, []);
  assert.deepEqual([...clients.values()], ['shop', 'shop', 'c', 'd']);
  assert.equal(clients.get(B), 'shop');
});

test('the token file parser ignores invalid lines and tokens shared by two clients, and its warnings reveal no token', () => {
  const { clients, problems } = parseTokenFile(
    [A, 'x: short', `holdfast: ${A}`, `y: ${A}`, `z: ${A} ${B}`].join('\n'),
  );
  assert.deepEqual([...clients], [[B, 'z']]);
  assert.deepEqual(
    problems.map((problem) => problem.split(':')[0]),
    ['line 1', 'line 2', 'line 3', 'line 5'],
  );
  assert.doesNotMatch(problems.join(), /aaaa|short/);
});

test('with `auth: writes`, reads need no token, and deleting the token file revokes its tokens', async (t) => {
  const directory = temporaryDirectory('holdfast-tokens-');
  const tokensFile = join(directory, 'tokens');
  writeFileSync(tokensFile, `\uFEFFshop: ${A} \r\n`);
  const send = await serve(t, { auth: 'writes', tokensFile });
  const write = (token: string) => send('POST', { authorization: `bearer  ${token}` });
  for (const method of ['GET', 'HEAD', 'OPTIONS']) assert.equal((await send(method)).status, 200);
  for (const method of ['POST', 'PUT', 'PATCH', 'DELETE'])
    assert.equal((await send(method)).status, 401);
  assert.equal((await write(A)).body, '["client","POST","/api/property","42","shop"]');
  rmSync(tokensFile);
  await waitFor('the refusal', async () => (await write(A)).status === 401);
  assert.equal((await write(builtInToken('secret'))).status, 200);
});

test('a request without a token stores its idempotency key without a client name', async (t) => {
  const send = await serve(t, {});
  assert.equal((await send('POST')).body, '["client","POST","/api/property","42"]');
});

for (const method of ['GET', 'DELETE'])
  test(`an open API on loopback refuses a ${method} unless its Host is localhost, an IP address or that of an allowed origin`, async (t) => {
    const send = await serve(t, { corsOrigins: ['http://app.test'] });
    const statusAt = async (host: string) => (await send(method, { host })).status;
    for (const host of [
      'localhost:8000',
      'a.localhost',
      '127.0.0.1:8000',
      '[::1]:8000',
      'app.test',
    ])
      assert.equal(await statusAt(host), 200, host);
    for (const host of [
      'site.test:8000',
      'localhost.site.test',
      '127.0.0.1.site.test',
      'notlocalhost',
      'a|b',
    ])
      assert.equal(await statusAt(host), 403, host);
  });

test("an open API on kind also accepts its Service's names, but no other name in the namespace's domain", async (t) => {
  const send = await serve(t, { host: '::', serviceHosts: ['edge.shop.svc.cluster.local'] });
  const statusAt = async (host: string) => (await send('GET', { host })).status;
  for (const host of ['localhost:8000', 'edge', 'edge.shop.svc:80', 'edge.shop.svc.cluster.local.'])
    assert.equal(await statusAt(host), 200, host);
  for (const host of ['site.test:8000', 'site.shop', 'edge.test', 'edge.shop.test'])
    assert.equal(await statusAt(host), 403, host);
});

test('with `auth: writes`, a foreign Host may write with a token, but not read', async (t) => {
  const send = await serve(t, { auth: 'writes' });
  const headers = { host: 'site.test', authorization: `Bearer ${builtInToken('secret')}` };
  assert.equal((await send('POST', headers)).status, 200);
  assert.equal((await send('GET', { host: 'site.test' })).status, 403);
});
