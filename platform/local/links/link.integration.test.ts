import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../drills/harness/ports.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { Link } from './link.ts';

const LIMIT = { timeout: 10_000 };

/**
 * Starts an echo server, a TCP proxy (link) to it and a client of the proxy. All are closed after
 * the test.
 */
async function openLink(t: TestContext) {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy()).pipe(socket);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const [linkPort = 0] = await freePorts(1);
  const link = await Link.open(linkPort, (server.address() as AddressInfo).port);
  const client = connect(linkPort, '127.0.0.1');
  await once(client, 'connect');
  t.after(async () => {
    client.destroy();
    await link.close();
    server.close();
  });
  return { client, link, port: linkPort, server };
}

const until = (holds: () => boolean): Promise<void> => waitFor('the link to get there', holds);

async function echo(client: Socket, text: string): Promise<string> {
  client.write(text);
  const [chunk] = (await once(client, 'data', { signal: AbortSignal.timeout(8000) })) as [Buffer];
  return String(chunk);
}

/** Returns a getter for all data that the client receives from now on. */
function heardBy(client: Socket): () => string {
  let heard = '';
  client.on('data', (chunk) => {
    heard += String(chunk);
  });
  return () => heard;
}

test(
  'the proxy holds data during a simulated partition, and delivers it afterward',
  LIMIT,
  async (t) => {
    const { client, link, port } = await openLink(t);
    assert.equal(await echo(client, 'one'), 'one');
    assert.equal(link.connections, 1);
    const heard = heardBy(client);
    link.cut();
    client.write('two');
    const late = connect(port, '127.0.0.1');
    const heardLate = heardBy(late);
    late.write('three');
    await sleep(200);
    assert.deepEqual([heard(), heardLate(), client.destroyed], ['', '', false]);
    link.mend();
    await until(() => heard() === 'two' && heardLate() === 'three');
    // Closing the clients must also close the proxy's connections to the server.
    for (const socket of [client, late]) socket.destroy();
    await until(() => link.connections === 0);
  },
);

test('the proxy can block only one direction, or only one client', LIMIT, async (t) => {
  const { client, link, port } = await openLink(t);
  const other = connect(port, '127.0.0.1');
  for (const socket of [client, other]) await echo(socket, 'one');
  const heard = heardBy(client);
  const cuts = [['to'], ['from'], ['both', [client.localPort ?? 0]]] as const;
  for (const [side, only] of cuts) {
    link.cut(side, only);
    client.write('two,');
    if (only !== undefined) assert.equal(await echo(other, 'two'), 'two');
    await sleep(100);
    assert.equal(heard(), '');
  }
  link.mend();
  await until(() => heard() === 'two,two,two,');
  other.destroy();
});

test('all data arrives in order despite delay and packet loss', LIMIT, async (t) => {
  const { client, link } = await openLink(t);
  await echo(client, 'one');
  link.expose({ delayMs: 60, lost: 0.3 });
  const heard = heardBy(client);
  // Nothing must have arrived after 50 ms, because the proxy delays data by 60 ms.
  const early = sleep(50).then(heard);
  const sent = Array.from({ length: 20 }, (_, index) => `${index},`);
  for (const text of sent) {
    client.write(text);
    await sleep(3);
  }
  await until(() => heard() === sent.join(''));
  assert.equal(await early, '');
  link.mend();
  assert.equal(await echo(client, 'last'), 'last');
});

test(
  'the proxy refuses connections while the server behind it is not listening',
  LIMIT,
  async (t) => {
    const { client, link, port, server } = await openLink(t);
    const { port: serverPort } = server.address() as AddressInfo;
    const outcome = async (): Promise<string> => {
      const socket = connect(port, '127.0.0.1');
      try {
        await once(socket, 'connect');
        return await echo(socket, 'hello');
      } catch (error) {
        return (error as { code?: string }).code ?? 'no response';
      } finally {
        socket.destroy();
      }
    };
    assert.equal(await echo(client, 'one'), 'one');
    server.close();
    client.destroy();
    await until(() => link.connections === 0);
    while ((await outcome()) !== 'ECONNREFUSED');
    server.listen(serverPort, '127.0.0.1');
    while ((await outcome()) !== 'hello');
  },
);
