import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { askRedis } from './client.ts';

test('askRedis times out when the Redis server does not respond', async (context) => {
  const silent = createServer(() => {}).listen(0, '127.0.0.1');
  context.after(() => silent.close());
  await once(silent, 'listening');
  const { port } = silent.address() as AddressInfo;
  const request = { commands: ['ROLE'], password: 'secret' };
  // The timeout appears as this error, because ioredis closes the connection when authentication
  // times out.
  await assert.rejects(askRedis({ host: '127.0.0.1', port }, request), {
    message: 'Connection is closed.',
  });
});
