import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { freePorts } from '../../drills/harness/ports.ts';
import { listenTogether } from './listen-together.ts';

test('without port sharing, a second gateway starts listening on the port once the first gateway stops', async (t) => {
  const [port = 0] = await freePorts(1);
  const address = { host: '127.0.0.1', port };
  const [first, second] = ['first', 'second'].map((name) =>
    createServer((socket) => socket.end(name)),
  );
  assert.ok(first && second);
  const stopFirst = new AbortController();
  const stopSecond = new AbortController();
  t.after(() => stopSecond.abort());
  await listenTogether(first, address, stopFirst.signal, false);
  await listenTogether(second, address, stopSecond.signal, false);
  assert.equal(await text(connect(address)), 'first');

  const tookOver = new Promise((resolve) => second.once('listening', resolve));
  stopFirst.abort();
  await Promise.all([once(first, 'close'), tookOver]);
  assert.equal(await text(connect(address)), 'second');
});
