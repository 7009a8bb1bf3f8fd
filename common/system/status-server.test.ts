import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { RequestError } from '../errors/api-error.ts';
import { commandRoutes, jsonRoute, statusServer } from './status-server.ts';

const received: unknown[] = [];
const server = statusServer({
  '/status': jsonRoute(() => ({ fine: true })),
  ...commandRoutes('secret', {
    '/pause': (body) => {
      received.push(body);
      return Promise.resolve({ text: 'paused' });
    },
    '/switchover': () =>
      Promise.reject(new RequestError('NO_PRIMARY', 'There is no primary to switch from.')),
    '/kill': () => Promise.reject(new Error('Connection lost.')),
  }),
});
let base = '';
before(async () => {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
after(() => server.close());

const post = async (
  path: string,
  body?: string,
  authorization = 'Bearer secret',
): Promise<readonly [number, unknown]> => {
  const response = await fetch(base + path, {
    method: 'POST',
    headers: { authorization },
    ...(body === undefined ? {} : { body }),
  });
  return [response.status, await response.json()];
};

test('serves GET endpoints without authentication', async () => {
  const response = await fetch(`${base}/status`);
  assert.deepEqual([response.status, await response.json()], [200, { fine: true }]);
});

test('runs a command only with the correct bearer token', async () => {
  assert.deepEqual(await post('/pause', '{"to":"mysql-1"}'), [200, { ok: true, text: 'paused' }]);
  assert.deepEqual(received, [{ to: 'mysql-1' }]);
  const [status, body] = await post('/pause', undefined, 'Bearer guessed');
  assert.equal(status, 401);
  assert.match((body as { text: string }).text, /token is missing or wrong/);
  assert.equal(received.length, 1);
});

test('the status server responds to a failed command with 409, an error code and a message', async () => {
  assert.deepEqual(await post('/switchover'), [
    409,
    { ok: false, code: 'NO_PRIMARY', text: 'There is no primary to switch from.' },
  ]);
  assert.deepEqual(await post('/kill'), [
    409,
    { ok: false, code: 'OPERATION_FAILED', text: 'Connection lost.' },
  ]);
});

test('rejects invalid JSON, an oversized body, a wrong method and an unknown path', async () => {
  assert.equal((await post('/pause', '{'))[0], 400);
  assert.equal((await post('/pause', 'x'.repeat(10_001)))[0], 413);
  assert.equal((await fetch(`${base}/pause`)).status, 405);
  assert.deepEqual(await post('/constructor'), [
    404,
    {
      ok: false,
      code: 'NOT_FOUND',
      text: 'Unknown path. Valid paths: /status, /pause, /switchover, /kill.',
    },
  ]);
});

/** Sends a raw request, whose target need not be a valid URL, and returns the status line. */
function statusLineFor(target: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1', () =>
      socket.write(`GET ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`),
    );
    socket
      .once('data', (data) => resolve(String(data).split('\r\n', 1)[0] ?? ''))
      .once('error', reject);
  });
}

test('a malformed request target does not crash the process', { timeout: 20_000 }, async () => {
  for (const target of [
    '//',
    '///',
    'http://[',
    '//[',
    'http://x:99999/',
    '*',
    '/%',
    '/__proto__',
    '/constructor',
  ])
    assert.equal(await statusLineFor(target), 'HTTP/1.1 404 Not Found', target);
  assert.equal(await statusLineFor('/status?x=1'), 'HTTP/1.1 200 OK');
});
