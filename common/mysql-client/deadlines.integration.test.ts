import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';
import { type TestContext, after, describe, test } from 'node:test';
import { waitFor } from '../../drills/harness/wait.ts';
import { openReplication, value } from '../../testing/harness/replication.ts';
import { type TestMember, startMembers } from '../../testing/harness/servers.ts';
import { type Client, InvalidInput, Unconfirmed } from './index.ts';
import { applyMigrations, clientOf } from './testing/client.ts';

const cluster = await startMembers({ count: 1 });
const [member] = cluster.members as readonly [TestMember];
await openReplication([member]);
const db = clientOf([member], { deadlineMs: 30_000, poolSize: 20 });
const NOTES = 'CREATE TABLE note (id INT AUTO_INCREMENT PRIMARY KEY, text TEXT, slept INT)';
await applyMigrations(db, { name: 'test-1', statements: [NOTES] });
const admin = await member.connect('operator', { database: 'holdfast' });
after(async () => {
  admin.destroy();
  await db.close();
  await cluster.stop();
});

const NOTE = 'INSERT INTO note (text, slept) VALUES (?, SLEEP(?))';
const notes = (text: string): Promise<number> =>
  value(admin, 'SELECT COUNT(*) FROM note WHERE text = ?', [text]);
const running = (text: string): Promise<number> =>
  value(admin, 'SELECT COUNT(*) FROM performance_schema.processlist WHERE info LIKE ?', [
    `INSERT%'${text}'%`,
  ]);

/** Connects through a proxy that holds back the first packet that contains `text`. */
async function delaying(t: TestContext, text: string) {
  const held = Promise.withResolvers<{ readonly packet: Buffer; readonly server: Socket }>();
  let isHeld = false;
  const proxy = createServer((near) => {
    const server = connect(member.port, '127.0.0.1');
    t.after(() => server.destroy());
    server.on('data', (chunk) => near.write(chunk)).on('error', () => undefined);
    near.on('error', () => undefined);
    near.on('data', (packet: Buffer) => {
      if (!isHeld && packet.includes(text)) {
        isHeld = true;
        held.resolve({ packet, server });
      } else server.write(packet);
    });
  });
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  const { port } = proxy.address() as AddressInfo;
  const client: Client = clientOf([`127.0.0.1:${port}`], { deadlineMs: 30_000 });
  t.after(() => client.close());
  await client.write('DO 1');
  return { client, held: held.promise };
}

// The tests mostly wait, and use different rows.
void describe('deadlines of writes', { concurrency: true, timeout: 60_000 }, () => {
  void test('a slow statement succeeds, in a write and in a transaction', async () => {
    const written = await Promise.all([
      db.write(NOTE, ['slow', 4]),
      db.transaction((tx) => tx.query(NOTE, ['slow', 4])),
    ]);
    assert.deepEqual(
      [...written.map(({ isReplay }) => isReplay), await notes('slow')],
      [false, false, 2],
    );
  });

  void test('a write outlives its signal until its deadline, and a retry collects the result', async () => {
    const caller = new AbortController();
    const options = { once: 'collected', deadline: performance.now() + 30_000 };
    const first = db.write(NOTE, ['collected', 4], { ...options, signal: caller.signal });
    await waitFor('the statement', async () => (await running('collected')) === 1);
    caller.abort(new Error('gone'));
    await assert.rejects(first, /gone/);
    const retry = await db.write(NOTE, ['collected', 4], options);
    assert.deepEqual([retry.isReplay, await notes('collected')], [true, 1]);
  });

  void test('a statement that is still running at the deadline is killed', async () => {
    const sql = "INSERT INTO note (text, slept) VALUES ('endless', BENCHMARK(1e5, SLEEP(0.01)))";
    await assert.rejects(db.write(sql, [], { deadline: performance.now() + 1000 }), Unconfirmed);
    await waitFor('the statement to end', async () => (await running('endless')) === 0);
    assert.equal(await notes('endless'), 0);
  });

  void test('the server does not start a packet that arrives after the deadline', async (t) => {
    const { client, held } = await delaying(t, 'delayed');
    const deadline = performance.now() + 1000;
    await assert.rejects(client.write(NOTE, ['delayed', 0], { deadline }), Unconfirmed);
    const { packet, server } = await held;
    // A timer can fire slightly early.
    await waitFor('the deadline', () => performance.now() > deadline + 10);
    server.write(packet);
    assert.match(String(await once(server, 'data')), /holdfast:late/);
    assert.equal(await notes('delayed'), 0);
  });

  void test('a write whose connection has silently died is sent again', async (t) => {
    const { client } = await delaying(t, 'dropped');
    await client.write(NOTE, ['dropped', 0]);
    assert.equal(await notes('dropped'), 1);
  });

  void test('refuses a deadline that is not a time of performance.now()', async () => {
    for (const deadline of [Date.now(), NaN, '5' as unknown as number])
      await assert.rejects(db.write('DO 1', [], { deadline }), InvalidInput);
  });
});

const pauseUntil = (time: number): unknown =>
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, time - performance.now());

test('a process that pauses past the deadline neither starts nor commits the write', async () => {
  const soon = performance.now() + 100;
  // The timers cannot fire before these calls go on.
  const calls = [
    db.write(NOTE, ['paused', 0], { deadline: soon }),
    db.insert('note', { text: 'paused' }, { deadline: soon }),
  ].map((call) => assert.rejects(call, Unconfirmed));
  pauseUntil(soon + 50);
  await Promise.all(calls);

  const deadline = performance.now() + 1000;
  const started = db.write(NOTE, ['paused', 1.1], { deadline });
  const rejected = assert.rejects(started, Unconfirmed);
  await waitFor('the statement', async () => (await running('paused')) === 1);
  // The statement ends during this pause, so only the server can refuse its commit.
  pauseUntil(deadline + 1000);
  await rejected;
  assert.equal(await notes('paused'), 0);
});
