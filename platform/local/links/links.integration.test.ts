import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { reservePorts } from '../../../drills/harness/ports.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { portsFrom } from '../stack/layout.ts';
import { Links } from './links.ts';

const LIMIT = { timeout: 30_000 };

/**
 * A script that starts an echo server, sends the server a message through a link (TCP proxy), and
 * prints the reply.
 */
const ECHO = `
  const { connect, createServer } = require('node:net');
  const [linkPort, port] = process.argv.slice(1).map(Number);
  const server = createServer((socket) => socket.pipe(socket)).listen(port, '127.0.0.1', () => {
    const client = connect(linkPort, '127.0.0.1', () => client.write('one'));
    client.on('data', (text) => { process.stdout.write(String(text)); process.exit(0); });
  });`;

test(
  'the TCP proxies keep forwarding while the main thread is blocked, and the main thread can inspect and control them',
  LIMIT,
  async (t) => {
    const base = await reservePorts();
    const linkBase = await reservePorts();
    const port = portsFrom(base).mysql(1);
    const linkPort = portsFrom(linkBase).mysql(1);
    const links = await Links.open(linkBase, base);
    t.after(() => links.close());
    // spawnSync blocks this thread, so only another thread can forward the data.
    const { stdout } = spawnSync(process.execPath, ['-e', ECHO, String(linkPort), String(port)], {
      encoding: 'utf8',
      timeout: 10_000,
    });
    assert.equal(stdout, 'one');

    const server = createServer((socket) => {
      socket.on('error', () => socket.destroy()).pipe(socket);
    }).listen(port, '127.0.0.1');
    await once(server, 'listening');
    t.after(() => server.close());
    const [link, other] = links.between('replicas', 'mysql-1');
    assert.ok(link !== undefined && other === undefined);
    const client = await waitForConnection(linkPort);
    t.after(() => client.destroy());
    await waitFor('one connection', () => link.connections === 1);
    link.cut('from');
    await sleep(100);
    const seen = { text: '' };
    client.on('data', (chunk) => {
      seen.text += String(chunk);
    });
    client.write('one');
    await sleep(300);
    assert.equal(seen.text, '');
    link.mend();
    await waitFor('the response', () => seen.text === 'one');
  },
);

/**
 * Retries until an echo succeeds. A link (TCP proxy) may still refuse or reset connections just
 * after the server behind it has started.
 */
async function waitForConnection(port: number): Promise<Socket> {
  for (;;) {
    const socket = connect(port, '127.0.0.1');
    socket.write('echo');
    if (
      await once(socket, 'data').then(
        () => true,
        () => false,
      )
    )
      return socket;
    await sleep(20);
  }
}
