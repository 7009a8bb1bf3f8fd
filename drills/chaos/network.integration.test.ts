import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../harness/ports.ts';
import { waitFor } from '../harness/wait.ts';
import { Network } from './network.ts';

/** Connects to the port in a message. On any other message, writes to all its connections. */
const PEER = `
const [, name, port] = process.argv;
const sockets = [];
const use = (socket) => {
  sockets.push(socket);
  socket.on('data', (from) => process.send(from + '>' + name));
  socket.on('error', ({ code }) => process.send(code));
  process.send('connected');
};
net.createServer(use).listen(Number(port), '127.0.0.1', () => process.send('listening'));
process.on('message', (to) => {
  if (to === 'write') for (const socket of sockets) socket.write(name);
  else net.connect(to, '127.0.0.1', function () { use(this); });
});`;

const missing = Network.missingPrerequisite();
const OPTIONS = { skip: missing !== undefined && `needs ${missing}`, timeout: 60_000 };
const QUIET_MS = 300;

/** Starts the processes a, b and c, each with a connection to the next. */
async function startRing(t: TestContext) {
  const [a = 0, b = 0, c = 0] = await freePorts(3);
  const ports = { a, b, c };
  const peers = new Map<string, ChildProcess>();
  const events: unknown[] = [];
  const start = async (name: keyof typeof ports): Promise<ChildProcess> => {
    const argv = ['-e', PEER, name, String(ports[name])];
    const child = spawn(process.execPath, argv, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    t.after(() => child.kill());
    peers.set(name, child);
    await once(child, 'message');
    return child.on('message', (event) => events.push(event));
  };
  /** Returns the new events, once there are enough and no more arrive. */
  const take = async (count: number): Promise<string> => {
    await waitFor(`${count} events`, () => events.length >= count);
    await sleep(QUIET_MS);
    return events.splice(0).map(String).sort().join(' ');
  };
  const children = await Promise.all([start('a'), start('b'), start('c')]);
  const network = new Network({
    listeners: new Map(
      Object.entries(ports).map(([name, port]) => [name, [{ host: '127.0.0.1', port }]]),
    ),
    running: () =>
      [...peers].flatMap(([name, { pid }]) => (pid === undefined ? [] : { name, pid })),
  });
  for (const [index, port] of [b, c, a].entries()) children[index]?.send(port);
  await take(6);
  return {
    network,
    ports,
    children,
    start,
    take,
    [Symbol.dispose]: () => network[Symbol.dispose](),
  };
}

for (const [direction, during, afterward] of [
  ['both ways', 'b>c c>b', 'a>b a>c b>a c>a'],
  ['inbound', 'a>b a>c b>c c>b', 'b>a c>a'],
  ['outbound', 'b>a b>c c>a c>b', 'a>b a>c'],
] as const) {
  test(`a cut (${direction}) delays data without closing connections`, OPTIONS, async (t) => {
    using ring = await startRing(t);
    {
      using _cut = ring.network.cut(['a'], direction);
      for (const child of ring.children) child.send('write');
      assert.equal(await ring.take(during.split(' ').length), during);
    }
    assert.equal(await ring.take(afterward.split(' ').length), afterward);
  });
}

test('a cut applies after a restart, but not to other processes', OPTIONS, async (t) => {
  using ring = await startRing(t);
  using _cut = ring.network.cut(['a'], 'both ways');
  ring.children[0].kill();
  await once(ring.children[0], 'exit');
  const restarted = await ring.start('a');
  await sleep(QUIET_MS);
  restarted.send(ring.ports.b);
  assert.equal(await ring.take(0), '');
  const client = connect(ring.ports.a, '127.0.0.1');
  assert.equal(await ring.take(1), 'connected');
  client.destroy();
});
