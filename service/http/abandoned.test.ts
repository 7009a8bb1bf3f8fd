import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { HTTP } from '../../common/names.ts';
import { createApiServer, listen } from './server.ts';

const headers = { [HTTP.requestId]: 'a'.repeat(32), [HTTP.waited]: '0.000' };

test('the server does not process a request if nginx closed the connection while it was still waiting to be accepted', async (t) => {
  const handled: unknown[] = [];
  const server = createApiServer(({ url }, response) => {
    handled.push(url);
    response.end();
  });
  let received = 0;
  server.on('request', () => (received += 1));
  t.after(() => server.close());
  await listen(server, '127.0.0.1', 0);
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  // execFileSync blocks the server, so it accepts the connection only after the client has exited.
  const get = `http.get('${origin}/abandoned', ${JSON.stringify({ headers })})`;
  execFileSync(process.execPath, ['-e', `${get}.on('finish', () => process.exit())`]);
  await fetch(`${origin}/awaited`, { headers });
  assert.deepEqual([received, handled], [2, ['/awaited']]);
});
