import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { anotherPrimary } from '../../testing/harness/cluster.ts';
import { GatewayBed } from '../../testing/harness/gateway.ts';
import { untilCommitHangs } from '../../testing/harness/replication.ts';
import { slowTest } from '../../testing/tiers.ts';
import { outcomeOf, rows, run } from './queries.ts';
import { startWriters } from './writers.ts';

const OPTIONS = { timeout: 600_000 };

async function start(t: TestContext) {
  const bed = await GatewayBed.start();
  t.after(() => bed.stop());
  await Promise.all([bed.startGateway(0), bed.startGateway(1)]);
  return bed;
}

slowTest(
  "SIGKILL of a gateway breaks only that gateway's connections, and SIGTERM lets statements finish",
  OPTIONS,
  async (t) => {
    const bed = await start(t);
    const holder = await bed.connect({ port: (await bed.primary()).port });
    await holder.query('CREATE TABLE cell (id INT PRIMARY KEY, n INT)');
    await holder.query('INSERT INTO cell VALUES (0, 0), (1, 0), (2, 0), (3, 0)');
    const successOf = (sent: Promise<unknown>) =>
      sent.then(
        () => 'ok',
        () => 'failed',
      );

    /** Signals gateway 0 while each gateway has an autocommit write and a transaction in flight. */
    const interrupt = async (signal: 'SIGKILL' | 'SIGTERM') => {
      await holder.query('BEGIN');
      await holder.query('UPDATE cell SET n = 0');
      const idle = await bed.connectTo(0);
      const clients = await Promise.all([0, 0, 1, 1].map((index) => bed.connectTo(index)));
      const writes = clients
        .map(async (client, id) => {
          if (id % 2 === 1) await client.query('BEGIN');
          await client.query('UPDATE cell SET n = n + 1 WHERE id = ?', [id]);
          if (id % 2 === 1) await client.query('COMMIT');
        })
        .map(successOf);
      await waitFor(
        'four waiting writes',
        async () =>
          JSON.stringify((await holder.query('SHOW PROCESSLIST'))[0]).match(/n \+ 1/g)?.length ===
          4,
      );
      const gateway = bed.gateways[0] ?? assert.fail();
      const exit = once(gateway, 'exit');
      gateway.kill(signal);
      // After SIGKILL, wait until the gateway has exited. The kernel closes a killed process's
      // sockets in no fixed order, so the test's next connection could otherwise reach the dying
      // gateway's listening socket.
      if (signal === 'SIGKILL') await exit;
      await waitFor(
        'the idle connection to close',
        async () => (await successOf(idle.ping())) === 'failed',
      );
      await (await bed.connect()).query('DO 1');
      await holder.query('COMMIT');
      const outcomes = await Promise.all(writes);
      await exit;
      await bed.startGateway(0);
      // The locking read waits for any transactions that the old gateway left on the primary.
      const sql = 'SELECT n FROM cell ORDER BY id FOR UPDATE';
      const [cells] = await (await bed.connectTo(0)).query({ sql, rowsAsArray: true });
      return { outcomes, cells: (cells as unknown[]).flat() };
    };

    assert.deepEqual(await interrupt('SIGKILL'), {
      outcomes: ['failed', 'failed', 'ok', 'ok'],
      cells: [0, 0, 1, 1],
    });
    assert.deepEqual(await interrupt('SIGTERM'), {
      outcomes: ['ok', 'ok', 'ok', 'ok'],
      cells: [1, 1, 1, 1],
    });
  },
);

slowTest(
  'a session survives a failover after committing implicitly, through a failed DDL statement or a stored function that writes',
  OPTIONS,
  async (t) => {
    const bed = await start(t);
    const connection = await bed.connect();
    await connection.query('CREATE TABLE one (id INT PRIMARY KEY AUTO_INCREMENT)');
    await connection.query(
      'CREATE FUNCTION more() RETURNS INT BEGIN INSERT INTO one VALUES (); RETURN 1; END',
    );
    const selecting = await bed.connect();
    const failing = await bed.connect();
    await selecting.query('SELECT more()');
    await failing.query('BEGIN');
    await failing.query('INSERT INTO one VALUES ()');
    await assert.rejects(failing.query('CREATE TABLE one (id INT)'), { errno: 1050 });
    await bed.fail('SIGKILL');
    // Both connections must still work, which proves that the gateway tracked their implicit
    // commits. At a failover, the gateway closes any connection that has a commit that it did not
    // track.
    for (const one of [selecting, failing])
      assert.deepEqual((await one.query('SELECT COUNT(*) AS n FROM one'))[0], [{ n: 2 }]);
  },
);

const WRITING_VIEW = [
  'CREATE TABLE one (id INT PRIMARY KEY)',
  'CREATE FUNCTION adds() RETURNS INT BEGIN INSERT INTO one VALUES (1); RETURN 1; END',
  'CREATE VIEW adding AS SELECT adds()',
];

/** Shuts the primary down while each statement waits for a commit that no replica receives. */
async function shutDownDuring(bed: GatewayBed, ...statements: readonly [Connection, string][]) {
  const primary = await bed.primary();
  await bed.operator.context.platform.recordPause(true);
  await bed.operator.stop();
  for (const replica of bed.cluster.members.filter((one) => one !== primary)) {
    const admin = await replica.connect('operator');
    await admin.query("STOP REPLICA IO_THREAD FOR CHANNEL ''");
  }
  const admin = await primary.connect('operator');
  const position = async (): Promise<string> => String(await rows(admin, 'SHOW BINARY LOG STATUS'));
  const outcomes: Promise<unknown>[] = [];
  for (const [connection, sql] of statements) {
    const before = await position();
    outcomes.push(outcomeOf(connection.query(sql)));
    await waitFor(`${sql} in the binary log`, async () => (await position()) !== before);
  }
  await untilCommitHangs(admin);
  bed.cluster.down.add(primary.name);
  await primary.kill('SIGTERM');
  await bed.operator.context.platform.recordPause(false);
  await anotherPrimary(bed.cluster.operate('second'), primary.name);
  return Promise.all(outcomes);
}

test(
  'if a primary that is shutting down returns OK for an unreplicated write, the gateway repeats the write on the next primary',
  OPTIONS,
  async (t) => {
    const bed = await start(t);
    const connection = await run(await bed.connect(), ...WRITING_VIEW);
    // The gateway expects the INSERT to commit, but learns of the view's write only from its GTID.
    const viewing = await run(await bed.connect(), 'BEGIN', 'SELECT * FROM adding');
    assert.deepEqual(
      await shutDownDuring(bed, [connection, 'INSERT INTO one VALUES (2)'], [viewing, 'COMMIT']),
      ['ok', 'ok'],
    );
    assert.deepEqual(await rows(await bed.connect(), 'TABLE one'), [[1], [2]]);
    assert.deepEqual(await rows(connection, 'TABLE one'), [[1], [2]]);
  },
);

for (const { name, tags, outcome, stored } of [
  { name: 'with tags', tags: 'yes', outcome: 'ok', stored: [[1]] },
  { name: 'without tags', tags: 'no', outcome: 'closed', stored: [] },
] as const)
  slowTest(
    `${name} in GTIDs, the gateway never acknowledges a COMMIT lost in the primary's shutdown, even if the transaction wrote only through a view`,
    OPTIONS,
    async (t) => {
      const bed = await start(t);
      await bed.configure({ GATEWAY_GTID_TAGS: tags });
      await run(await bed.connect(), ...WRITING_VIEW);
      const connection = await run(await bed.connect(), 'BEGIN', 'SELECT * FROM adding');
      assert.deepEqual(await shutDownDuring(bed, [connection, 'COMMIT']), [outcome]);
      assert.deepEqual(await rows(await bed.connect(), 'TABLE one'), stored);
    },
  );

slowTest(
  'inserts into one table through both gateways get no errors while the primary is killed 20 times',
  OPTIONS,
  async (t) => {
    const bed = await start(t);
    let clients = 0;
    const stop = await startWriters(() => bed.connectTo(clients++ % 2), 'shared', 1);
    for (let count = 0; count < 20; count += 1) await bed.fail('SIGKILL');
    await stop();
    assert.ok(((await bed.recoveries())['replay'] ?? 0) > 0);
  },
);
