import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2, performServerHandshake } from 'node:http2';
import { connect, createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { maintain, SESSION_OPTIONS } from './tunnel.ts';

async function openTunnel(t) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [[other]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
  const ended = new Promise((resolve) => socket.on('close', resolve));
  t.after(() => {
    for (const one of [socket, other]) one.destroy();
    server.close();
    return ended;
  });
  const session = connectHttp2('http://other-site', {
    ...SESSION_OPTIONS,
    createConnection: () => socket,
  });
  maintain(session, socket);
  return { socket, session, other };
}

test('a tunnel stays open while the other end responds', { timeout: 10_000 }, async (t) => {
  const { socket, session, other } = await openTunnel(t);
  performServerHandshake(other, SESSION_OPTIONS).on('error', () => undefined);
  await once(session, 'remoteSettings');
  for (let second = 0; second < 30; second += 1) {
    t.mock.timers.tick(1000);
    await new Promise((resolve) => session.ping(resolve));
  }
  assert.equal(socket.destroyed, false);
});

test('a tunnel and its streams end after ten silent seconds', { timeout: 10_000 }, async (t) => {
  const { socket, session } = await openTunnel(t);
  const stream = session.request({ ':method': 'POST' }).on('error', () => undefined);
  stream.write(Buffer.alloc(2 ** 24));
  const closed = new Promise((resolve) => stream.on('close', resolve));
  t.mock.timers.tick(10_000);
  assert.equal(socket.destroyed, false);
  t.mock.timers.tick(1000);
  await Promise.all([once(socket, 'close'), closed]);
});
