import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { estimateRunnableThreads } from './runnable-threads.ts';

test('the load estimate for an unresponsive mysqld is one runnable thread per session, and drops to 0 if mysqld stays unresponsive', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server.unref(), 'listening');
  const { port } = server.address() as AddressInfo;
  const address = { name: 'mysql-0', host: '', port: 0, adminPort: port };
  const estimate = (sessions: number, silentMs: number) =>
    estimateRunnableThreads({ address, directory: '', sessions, silentMs }, '127.0.0.1');

  assert.equal(await estimate(500, 3000), 500);
  assert.equal(await estimate(50, 1000), 0);
  assert.equal(await estimate(5000, 7000), 0);
  await server[Symbol.asyncDispose]();
  await assert.rejects(estimate(500, 3000), { code: 'ECONNREFUSED' });
});
