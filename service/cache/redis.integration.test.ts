import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, type Socket, createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { pino } from 'pino';
import type { Endpoint } from '../../common/mysql/members.ts';
import { renderRedis, renderSentinel } from '../../common/servers/redis/settings.ts';
import { argvOf } from '../../common/system/run.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { authority, renew, tls } from '../../testing/harness/certificate.ts';
import { ServerProcess, startGuardian } from '../../testing/harness/process.ts';
import { testPrograms } from '../../testing/harness/servers.ts';
import { readServiceConfig } from '../config.ts';
import { createStore } from './redis.ts';

// Runs a master, its replica and a Sentinel that accept only TLS, as on Kubernetes.

const LIMIT = { timeout: 60_000 };
const PASSWORDS = { password: 'test-redis', servicePassword: 'test-redis-service' };
const guardian = startGuardian('redis-tls');
const { redisServer } = await testPrograms();
const endpoints = (await freePorts(3)).map((port) => ({ host: 'localhost', port }));
const [master, replica, sentinel] = endpoints as [Endpoint, Endpoint, Endpoint];

const ask = (server: Endpoint): Redis => {
  const client = new Redis({
    ...server,
    password: PASSWORDS.password,
    tls: { ca: authority.certificate },
    retryStrategy: () => null,
  });
  return client.on('error', () => undefined);
};

await renew('localhost');
const names = 'sentinel resolve-hostnames yes\nsentinel announce-hostnames yes\n';
const peers = { master, replicas: [replica], others: [] };
const texts = {
  master: renderRedis({ ...master, ...PASSWORDS, tls }),
  replica: renderRedis({ ...replica, ...PASSWORDS, tls, replicaOf: master }),
  sentinel: names + renderSentinel({ ...sentinel, ...PASSWORDS, tls, name: 'sentinel', ...peers }),
};
for (const [name, text] of Object.entries(texts)) {
  const directory = join(guardian.directory, name);
  mkdirSync(directory);
  writeFileSync(join(directory, 'conf'), `${text}dir ${directory}\n`);
  const mode = name === 'sentinel' ? ['--sentinel'] : [];
  new ServerProcess(guardian, `${directory}.log`).spawn(
    argvOf(redisServer, [join(directory, 'conf'), ...mode]),
    {},
  );
}
after(guardian.end);
for (const server of endpoints)
  await waitFor(`the server on port ${server.port}`, async () => {
    const client = ask(server);
    return (await client.ping().finally(() => client.disconnect())) === 'PONG';
  });

function storeWith(more: Readonly<Record<string, string>>): ReturnType<typeof createStore> {
  const config = readServiceConfig({
    MYSQL_MEMBERS: 'm=h:1/2',
    MYSQL_SERVICE_PASSWORD: 'x',
    COOKIE_SECRET: 'x'.repeat(16),
    REDIS_PASSWORD: PASSWORDS.servicePassword,
    REDIS_CA: authority.certificate,
    ...more,
  });
  return createStore(config, pino({ level: 'silent' }));
}

const keeps = (store: ReturnType<typeof createStore>, key: string): Promise<void> =>
  waitFor('a page to be kept', async () => {
    store.put(key, 'page', 60);
    return (await store.get(key)) === 'page';
  });

test(
  'the response cache writes to the Redis master over TLS, and the master replicates over TLS',
  LIMIT,
  async () => {
    await keeps(storeWith({ REDIS_SENTINELS: `localhost:${sentinel.port}` }), 'by-sentinel');
    const client = ask(replica);
    await waitFor(
      'the replica to have it',
      async () => (await client.keys('*by-sentinel')).length === 1,
    );
    client.disconnect();
  },
);

for (const layer of ['double', 'sharded'])
  test(`the response cache connects to Redis over TLS with CACHE=${layer}`, LIMIT, async () => {
    const REDIS_SERVERS = `localhost:${master.port}`;
    await keeps(storeWith({ CACHE: layer, REDIS_SERVERS }), layer);
  });

test(
  'the response cache works with 30 ms of Redis latency, and treats a hung server as a miss',
  LIMIT,
  async () => {
    let isHung = false;
    const forward = (from: Socket, to: Socket): Socket =>
      from
        .on('data', (data: Buffer) => setTimeout(() => isHung || to.write(data), 15))
        .on('error', () => to.destroy());
    const proxy = createServer((near) => {
      const far = createConnection({ host: 'localhost', port: master.port });
      forward(near, far);
      forward(far, near);
    }).listen(0, 'localhost');
    await once(proxy, 'listening');
    const REDIS_SERVERS = `localhost:${(proxy.address() as AddressInfo).port}`;
    const store = storeWith({ CACHE: 'sharded', REDIS_SERVERS });
    await keeps(store, 'far away');
    isHung = true;
    // This race is not flaky: the read's shorter timeout fires first, however busy the machine is.
    assert.equal(
      await Promise.race([store.get('far away'), sleep(500, 'still waiting')]),
      undefined,
    );
    proxy.close();
  },
);

test('Redis and Sentinel do not respond to plaintext commands', LIMIT, async () => {
  for (const server of [master, sentinel]) {
    const socket = createConnection({ host: 'localhost', port: server.port });
    socket.write(`AUTH ${PASSWORDS.password}\r\nPING\r\n`);
    const received: Buffer[] = [];
    socket.on('data', (data: Buffer) => received.push(data)).on('error', () => undefined);
    await new Promise((resolve) => socket.once('close', resolve));
    assert.doesNotMatch(Buffer.concat(received).toString('latin1'), /OK|PONG/);
  }
});

test('Redis keeps existing connections open when it reloads its certificate', LIMIT, async () => {
  const client = ask(master);
  assert.equal(await client.ping(), 'PONG');
  await renew('elsewhere');
  await client.config('SET', 'tls-cert-file', tls.certificate, 'tls-key-file', tls.key);
  assert.equal(await client.ping(), 'PONG');
  client.disconnect();
  // The renewed certificate has a wrong host name, so an error on a new connection proves that
  // Redis has loaded it.
  const late = ask(master);
  const [error] = (await once(late, 'error')) as [Error];
  assert.match(error.message, /altnames/);
});
