import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { EPOCH_TABLE } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { sameEverywhere } from '../../operator/testing/load.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { outcomeOf, rows, run, untilRunning, value } from './queries.ts';
import { bed, session } from './shared-bed.ts';

const LIMIT = { timeout: 60_000 };
const SNAPSHOT = 'START TRANSACTION WITH CONSISTENT SNAPSHOT';
const COUNT = 'SELECT COUNT(*) FROM sale';
const ANALYSTS = 20;

before(async () => {
  await bed.startGateway(0);
  await session(
    'CREATE TABLE sale (id INT PRIMARY KEY, amount INT)',
    'CREATE TABLE other (id INT PRIMARY KEY)',
    'CREATE TABLE item (id INT PRIMARY KEY)',
    'INSERT INTO item VALUES (1)',
    `INSERT INTO sale VALUES ${Array.from({ length: ANALYSTS }, (_, id) => `(${id}, 0)`).join()}`,
  );
});

async function replicas(): Promise<readonly [TestMember, TestMember]> {
  const primary = await bed.primary();
  await sameEverywhere(bed.cluster.members);
  const [first, second] = bed.cluster.members.filter((one) => one !== primary);
  return [first ?? assert.fail(), second ?? assert.fail()];
}

/** Opens a session on the read port that the gateway has connected to `member`. */
async function readerOn({ port }: TestMember, ...statements: string[]): Promise<Connection> {
  for (;;) {
    const reader = await bed.connect({ port: bed.readPort });
    if ((await value(reader, 'SELECT @@port')) === port) return run(reader, ...statements);
    await reader.end();
  }
}

/** Writes, and waits until every member has applied the write. */
async function replicate(sql: string): Promise<void> {
  await session(sql);
  await sameEverywhere(bed.cluster.members);
}

const outcomesOf = async (readers: readonly Connection[], sql: string) =>
  new Set(await Promise.all(readers.map((reader) => outcomeOf(reader.query(sql)))));

test(
  'transactions that block replicated DDL get error 1213, and keep their sessions',
  LIMIT,
  async () => {
    const both = await replicas();
    const analysts: Connection[] = [];
    for (let index = 0; index < ANALYSTS; index += 1)
      analysts.push(await readerOn(both[index % 2 === 0 ? 0 : 1], 'SET @kept = 7', 'BEGIN', COUNT));
    const finished = await readerOn(both[0], 'BEGIN', COUNT);
    const bystander = await readerOn(both[0], SNAPSHOT, 'TABLE other');
    await replicate('ALTER TABLE sale ADD note INT, ALGORITHM = INSTANT');

    assert.deepEqual(await outcomesOf(analysts, COUNT), new Set([1213]));
    assert.deepEqual(await outcomesOf(analysts, 'SELECT note FROM sale'), new Set(['ok']));
    assert.equal(await value(analysts[0] ?? assert.fail(), 'SELECT @kept'), 7);
    await finished.query('COMMIT');
    await run(bystander, 'TABLE other', 'COMMIT');
    const event = bed.operator.context.journal.events.find(
      ({ code }) => code === 'SESSIONS_EVICTED',
    );
    assert.match(event?.text ?? '', /^Killed \d+ sessions on mysql-\d .* \(shop@.*shop\.sale/);
    for (const analyst of analysts) await analyst.end();
  },
);

test('locking reads that block replicated rows get error 1213', LIMIT, async () => {
  const [replica] = await replicas();
  const analysts: Connection[] = [];
  for (let id = 0; id < ANALYSTS; id += 1)
    analysts.push(
      await readerOn(replica, 'BEGIN', `SELECT * FROM sale WHERE id = ${id} FOR SHARE`),
    );
  const bystanders = [
    await readerOn(replica, SNAPSHOT, COUNT),
    await readerOn(replica, SNAPSHOT, 'SELECT * FROM other FOR SHARE'),
  ];
  await replicate('UPDATE sale SET amount = 1');

  assert.deepEqual(await outcomesOf(analysts, 'COMMIT'), new Set([1213]));
  assert.deepEqual(await outcomesOf(analysts, COUNT), new Set(['ok']));
  assert.deepEqual(await outcomesOf(bystanders, COUNT), new Set(['ok']));
  for (const reader of [...analysts, ...bystanders]) await reader.end();
});

for (const write of ['ALTER TABLE sale DROP note', 'FLUSH TABLES shop.sale']) {
  test(`a running SELECT that blocks ${write} gets error 1213 once`, LIMIT, async () => {
    const [replica] = await replicas();
    const reader = await readerOn(replica);
    const slow = 'SELECT SLEEP(600) FROM sale LIMIT 1';
    const outcome = outcomeOf(reader.query(slow));
    await untilRunning(await bed.connect({ port: replica.port }), slow);
    const bystander = await readerOn(replica);
    const thread = await value(bystander, 'SELECT CONNECTION_ID()');
    const gate = await bed.connect({ port: replica.port });
    await gate.query("DO GET_LOCK('gate', 0)");
    const unrelated = "SELECT GET_LOCK('gate', 600), RELEASE_LOCK('gate') FROM item";
    const unharmed = outcomeOf(bystander.query(unrelated));
    await untilRunning(gate, unrelated);
    await bed.asRoot(`USE shop; ${write}`);
    await replicate('UPDATE sale SET amount = amount + 1');
    assert.equal(await outcome, 1213);
    assert.equal(await outcomeOf(reader.query(COUNT)), 'ok');
    await gate.end();
    assert.equal(await unharmed, 'ok');
    assert.equal(await value(bystander, 'SELECT CONNECTION_ID()'), thread);
  });
}

test('idle sessions that keep a table open during a FLUSH TABLES are closed', LIMIT, async () => {
  const [first, second] = await replicas();
  const holders = [
    await run(await bed.connect({ port: first.port }), 'LOCK TABLES sale READ'),
    await run(await bed.connect({ port: second.port }), 'HANDLER sale OPEN'),
  ];
  await bed.asRoot('FLUSH TABLES shop.sale');
  await replicate('UPDATE item SET id = id + 1');
  assert.deepEqual(await outcomesOf(holders, 'DO 0'), new Set(['closed']));
});

test(
  'direct connections whose table locks or global read lock block an applier are closed',
  LIMIT,
  async () => {
    const [first, second] = await replicas();
    const holders = [
      await run(await bed.connect({ port: first.port }), 'LOCK TABLES sale READ'),
      await run(await second.connectAsRoot(), 'FLUSH LOCAL TABLES WITH READ LOCK'),
    ];
    await replicate('UPDATE sale SET amount = amount + 1');
    assert.deepEqual(await outcomesOf(holders, 'DO 0'), new Set(['closed']));
  },
);

const CHANGES = {
  'a switchover': () => bed.switchover(),
  'a kill of the primary': () => bed.fail('SIGKILL'),
};

for (const [change, cause] of Object.entries(CHANGES)) {
  test(`after ${change}, only the reports on the promoted replica end`, LIMIT, async () => {
    const reports = new Map<TestMember, () => Promise<unknown>>();
    for (const replica of await replicas()) {
      const gate = await bed.connect({ port: replica.port });
      await gate.query(`DO GET_LOCK('${replica.name}', 0)`);
      const idle = await readerOn(replica, SNAPSHOT, 'TABLE other');
      const busy = await readerOn(replica);
      const thread = await value(busy, 'SELECT CONNECTION_ID()');
      const waiting = `SELECT CONNECTION_ID(), GET_LOCK('${replica.name}', 600)`;
      const running = value(busy, waiting).catch(() => undefined);
      await untilRunning(gate, waiting);
      reports.set(replica, async () => {
        gate.destroy();
        const wasKept = (await running) === thread;
        const seen = await rows(idle, 'TABLE other').catch(({ errno }) => errno);
        for (const reader of [idle, busy]) reader.destroy();
        return { wasKept, seen };
      });
    }
    await cause();
    await session('INSERT INTO other VALUES (1)');
    const primary = await bed.primary();
    for (const [replica, finish] of reports) {
      if (replica === primary) assert.partialDeepStrictEqual(await finish(), { seen: 1213 });
      else assert.deepEqual(await finish(), { wasKept: true, seen: [] });
    }
    await session('DELETE FROM other');
  });
}

test('promotes a replica whose readers have used up max_connections', LIMIT, async () => {
  const both = await replicas();
  for (const replica of both) for (let count = 0; count < 30; count += 1) await readerOn(replica);
  for (const replica of both) {
    const connected = "SHOW GLOBAL STATUS LIKE 'Threads_connected'";
    const [[, count] = []] = await rows(await bed.connect({ port: replica.port }), connected);
    await replica.run(`SET GLOBAL max_connections = ${Number(count) - 5}`);
  }
  await bed.switchover();
  await bed.primary();
  for (const replica of both) await replica.run('SET GLOBAL max_connections = 1000');
  await session('UPDATE sale SET amount = 0');
});

test(
  'a new epoch ends the transactions on a replica that has a write that the primary lacks',
  LIMIT,
  async () => {
    const [errant, sound] = await replicas();
    const primary = await bed.primary();
    // The operator would close that replica by itself. The gateway must not depend on that.
    await bed.operator.stop();
    await errant.run(
      'SET GLOBAL super_read_only = OFF',
      'INSERT INTO shop.other VALUES (2)',
      'SET GLOBAL super_read_only = ON',
    );
    const misled = await readerOn(errant, SNAPSHOT);
    const kept = await readerOn(sound, SNAPSHOT);
    assert.deepEqual(await rows(misled, 'TABLE other'), [[2]]);
    const writer = await session('SELECT @@port');
    const thread = await value(writer, 'SELECT CONNECTION_ID()');
    await primary.run(`UPDATE ${EPOCH_TABLE} SET epoch = epoch + 1`);
    await waitFor(
      'the gateway to see the epoch',
      async () => (await value(writer, 'SELECT CONNECTION_ID()')) !== thread,
    );
    assert.equal(await outcomeOf(misled.query('TABLE other')), 1213);
    assert.deepEqual(await rows(kept, 'TABLE other'), []);
  },
);
