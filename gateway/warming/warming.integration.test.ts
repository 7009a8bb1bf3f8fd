import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { GatewayBed } from '../../testing/harness/gateway.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { rows, run, value } from '../testing/queries.ts';

const bed = await GatewayBed.start({ config: { innodb_old_blocks_time: '0' } });
after(() => bed.stop());
await bed.startGateway(0, { GATEWAY_WARMING_PERCENT: '100' });

/** Four rows fill a page. The buffer pools have 2,048 pages, so only the last table is cached. */
const TABLES = { texts: 400, prepared: 400, large: 5200, filler: 9000 };
const loader = await run(await bed.connect(), 'SET cte_max_recursion_depth = 10000');
for (const [name, count] of Object.entries(TABLES))
  await run(
    loader,
    `CREATE TABLE ${name} (id INT PRIMARY KEY, a VARBINARY(3700))`,
    `INSERT INTO ${name} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
      SELECT i, REPEAT('x', 3600) FROM n`,
  );

async function replicas() {
  const primary = await bed.primary();
  using root = await primary.connectAsRoot();
  const executed = String(await value(root, 'SELECT @@gtid_executed'));
  const others = bed.cluster.members.filter((member) => member !== primary);
  for (const member of others) await on(member, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}')`);
  return others as [TestMember, TestMember];
}

async function on(member: TestMember, sql: string) {
  using session = await member.connect('operator');
  return await rows(session, sql);
}

const cachedPages = async (member: TestMember, table: string) =>
  Number(
    await on(
      member,
      `SELECT COUNT(*) FROM information_schema.innodb_buffer_page WHERE table_name = '\`shop\`.\`${table}\`'`,
    ),
  );

/** Calls `read` continually, until the result is disposed. */
function keepReading(read: (id: number) => Promise<unknown>) {
  const stop = new AbortController();
  const done = (async () => {
    while (!stop.signal.aborted)
      await read(1 + Math.floor(400 * Math.random())).then(() => sleep(2));
  })();
  return { [Symbol.asyncDispose]: () => (stop.abort(), done) };
}

const repeatedReads = async () =>
  Number(/warming_reads_total\{shard="0"\} (\d+)/.exec(await bed.metrics(0))?.[1]);

async function untilRepeated(count: number) {
  const before = await repeatedReads();
  await waitFor('repeated reads', async () => (await repeatedReads()) >= before + count, 60_000);
}

const sessionsOn = async (member: TestMember, user: string) =>
  (await on(member, `SELECT 1 FROM performance_schema.processlist WHERE user = '${user}'`)).length;

const readText = (client: Connection, id: number) =>
  client.query('SELECT LENGTH(a) FROM shop.texts WHERE id BETWEEN ? AND ?', [id - 20, id + 20]);

test('the replicas cache the pages that queries and prepared statements read on the primary', async () => {
  const pairs = (await replicas()).flatMap((one) => [
    [one, 'texts'] as const,
    [one, 'prepared'] as const,
  ]);
  const counts = () => Promise.all(pairs.map(([member, table]) => cachedPages(member, table)));
  assert.ok(Math.max(...(await counts())) < 20, 'the replicas begin cold');
  await bed.asRoot(`CREATE ROLE reading; GRANT SELECT ON shop.* TO reading;
    CREATE USER reader IDENTIFIED BY 'pw'; GRANT reading TO reader`);
  const client = await run(
    await bed.connect({ user: 'reader', password: 'pw', database: '' }),
    'SET ROLE reading',
    "SET sql_mode = 'ANSI_QUOTES'",
  );
  await using _ = keepReading(async (id) => {
    await readText(client, id);
    await client.execute('SELECT a FROM shop."prepared" WHERE id BETWEEN ? AND ?', [
      id - 6,
      id + 6,
    ]);
  });
  await waitFor('warm replicas', async () => Math.min(...(await counts())) >= 95, 60_000, 500);
});

test('a replica runs only plain reads, without row locks, and none of an account with limits', async () => {
  await bed.asRoot(`CREATE USER limited IDENTIFIED BY 'pw' WITH MAX_QUERIES_PER_HOUR 100000;
    GRANT SELECT ON shop.* TO limited`);
  const client = await run(
    await bed.connect(),
    "CREATE VIEW locking AS SELECT GET_LOCK('x', 0) + RELEASE_LOCK('x') AS n FROM texts WHERE id = 1",
    'SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE',
    'SET autocommit = OFF',
  );
  const limited = await bed.connect({ user: 'limited', password: 'pw' });
  const [replica] = await replicas();
  await on(replica, "SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON");
  {
    await using _ = keepReading(async () => {
      await run(client, 'TABLE locking', 'SELECT id FROM texts WHERE id = 2 FOR SHARE');
      await run(client, 'SELECT id FROM texts WHERE id = 3');
      await run(limited, 'SELECT id FROM texts WHERE id = 4');
    });
    const count =
      "SELECT COUNT(*) FROM mysql.general_log WHERE argument LIKE 'SELECT id FROM texts%'";
    await waitFor('repeated reads', async () => Number(await on(replica, count)) > 20, 60_000, 250);
  }
  const locks = 'SELECT * FROM performance_schema.data_locks WHERE object_schema = "shop"';
  assert.deepEqual(await on(replica, locks), []);
  await on(replica, 'SET GLOBAL general_log = OFF');
  const logged = `SELECT DISTINCT CAST(argument AS CHAR) FROM mysql.general_log
    WHERE CAST(argument AS CHAR) REGEXP '^(TABLE|SELECT id FROM texts)'`;
  const logins = "SELECT 1 FROM mysql.general_log WHERE argument LIKE 'limited@%'";
  assert.deepEqual(await on(replica, logins), []);
  assert.deepEqual(await on(replica, logged), [['SELECT id FROM texts WHERE id = 3']]);
  await run(client, 'ROLLBACK');
});

slowTest('warming pauses on a replica that lags or serves readers', {}, async () => {
  const [replica] = await replicas();
  const client = await bed.connect();
  await using _ = keepReading((id) => readText(client, id));
  const isWarmed = async () => {
    const sql = `SELECT SUM(variable_value) FROM performance_schema.status_by_thread
      JOIN performance_schema.threads USING (thread_id) WHERE processlist_user = 'shop' AND variable_name = 'Questions'`;
    const before = String(await on(replica, sql));
    await untilRepeated(60);
    return String(await on(replica, sql)) !== before;
  };
  const until = (expected: boolean) =>
    waitFor(`warming: ${expected}`, async () => (await isWarmed()) === expected, 60_000);
  await until(true);
  {
    using readers = new DisposableStack();
    for (let count = 0; count < 6; count += 1) {
      const reader = readers.use(await replica.connect('operator'));
      reader.query('DO SLEEP(100)').catch(() => undefined);
    }
    await until(false);
  }
  await until(true);
  using blocker = await replica.connect('operator');
  await run(blocker, 'BEGIN', 'SELECT id FROM shop.filler WHERE id = 1 FOR SHARE');
  await run(loader, 'DELETE FROM filler WHERE id = 1');
  await sleep(500);
  await run(loader, 'DELETE FROM filler WHERE id = 2');
  await until(false);
});

slowTest('at rest, and once it is turned off, warming keeps no session', {}, async () => {
  const [replica] = await replicas();
  const client = await bed.connect();
  const untilClosed = () =>
    waitFor('no session', async () => (await sessionsOn(replica, 'shop')) === 0, 30_000, 250);
  {
    await using _ = keepReading((id) => readText(client, id));
    await waitFor('a session', async () => (await sessionsOn(replica, 'shop')) > 0, 30_000, 250);
  }
  await untilClosed();
  await using _ = keepReading((id) => readText(client, id));
  await waitFor('a session', async () => (await sessionsOn(replica, 'shop')) > 0, 30_000, 250);
  await bed.configure({ GATEWAY_WARMING_PERCENT: '0' });
  await untilClosed();
});

slowTest('a failover and a switchover both promote the warmer replica', {}, async () => {
  const { warmth } = bed.operator.context;
  for (const change of [() => bed.fail('SIGKILL'), () => bed.switchover()]) {
    const [first, second] = await replicas();
    const scan = (table: string) => `SELECT SUM(LENGTH(a)) FROM shop.${table}`;
    await on(await bed.primary(), scan('large'));
    await on(first, scan('filler'));
    await on(second, scan('large'));
    await waitFor('a cold replica', () => warmth.cold.join() === first.name, 90_000);
    assert.ok((warmth.of(first.name).warmth ?? 1) < 0.4);
    await change();
    assert.equal((await bed.primary()).name, second.name);
  }
});
