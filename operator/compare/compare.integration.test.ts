import assert from 'node:assert/strict';
import { after, afterEach, beforeEach, test } from 'node:test';
import { waitFor } from '../../drills/harness/wait.ts';
import { stateOf, waitUntilHealthy, writeInto } from '../../testing/harness/cluster.ts';
import { valueOnEach } from '../testing/root.ts';
import { cluster, operator } from '../testing/shared-cluster.ts';
import { clientOf } from '../testing/status.ts';
import { listTables } from './listing.ts';

const LIMIT = { timeout: 150_000 };

const primary = cluster.member(await waitUntilHealthy(operator, 90_000));
const replicas = cluster.members.filter((member) => member !== primary);
const client = await clientOf(operator);
const root = await primary.connectAsRoot();
await root.query('CREATE DATABASE shop; USE shop; SET cte_max_recursion_depth = 100000');
after(() => root.destroy());

const numbers = (count) =>
  `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;

const eventsOf = (...codes) =>
  operator.context.journal.events.filter(({ code }) => codes.includes(code));

const rowsOf = ({ text }) => Number(/([\d,]+) rows?\./.exec(text)[1].replaceAll(',', ''));

/** What `holdfast verify` would have printed in the current test. */
const progress: string[] = [];
beforeEach(() => void progress.splice(0));
// A timeout does not say what the comparison was waiting for.
afterEach((t) => {
  if ('passed' in t && !t.passed)
    t.diagnostic([stateOf(operator), ...progress.slice(-10)].join('\n'));
});

/** Does what `holdfast verify` does, until the signal is aborted. */
async function verify(signal?: AbortSignal) {
  let response = await client.order('/verify');
  while (['running', 'waiting'].includes(response.state)) {
    signal?.throwIfAborted();
    progress.push(`${new Date().toISOString()} ${response.state}: ${response.text}`);
    response = await client.order('/verify', { since: String(response.since) });
  }
  return response;
}

async function everywhere(sql) {
  const [[{ executed }]] = await root.query('SELECT @@global.gtid_executed AS executed');
  await valueOnEach(cluster.members, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}')`);
  return valueOnEach(cluster.members, sql);
}

/**
 * Repeats the statements in a session of their own, until the returned function is called or the
 * signal is aborted. After a timeout, the load would otherwise fail the remaining tests.
 */
async function repeat(signal, ...statements) {
  const session = await primary.connectAsRoot();
  const state = { isOver: false };
  const running = (async () => {
    await session.query('USE shop');
    while (!state.isOver && !signal.aborted) for (const sql of statements) await session.query(sql);
  })();
  return async () => {
    state.isOver = true;
    await running.finally(() => session.destroy());
  };
}

test('reads every row once, whatever the key, and writes nothing while idle', LIMIT, async () => {
  const keys = {
    'a BIGINT, b INT, PRIMARY KEY (a)': '-9007199254740993 - i, 0',
    'a INT, b VARCHAR(9) CHARSET latin1, PRIMARY KEY (a, b)': "i % 2, CONCAT('é\\'', i)",
    'a BINARY(16), b INT, PRIMARY KEY (a)': 'UNHEX(LEFT(SHA2(i, 256), 32)), 0',
    'a DATETIME(6), b DECIMAL(9,3), PRIMARY KEY (a, b)': "'2026-01-01', i / 1000",
    'a INT, b FLOAT, PRIMARY KEY (a, b)': 'i % 3, i / 7',
    'a TEXT, b INT, PRIMARY KEY (a(5), b DESC)': 'i % 9, i',
    'a BIGINT UNSIGNED, b INT, PRIMARY KEY (a)': 'IF(i < 6000, i, ~0 - (i - 6000) * 3), 0',
    'a INT, b INT': '1, 1',
  };
  const before = rowsOf(await verify());
  for (const [index, [columns, values]] of Object.entries(keys).entries())
    await root.query(`CREATE TABLE \`k?'${index}\` (${columns});
      INSERT INTO \`k?'${index}\` ${numbers(12_000)} SELECT ${values} FROM n`);
  const executed = await everywhere('SELECT @@global.gtid_executed');
  const result = await verify();
  assert.equal(result.state, 'equal', result.text);
  assert.equal(rowsOf(result) - before, 96_000);
  assert.deepEqual(await everywhere('SELECT @@global.gtid_executed'), executed);
  const { comparison } = await client.statusWhen('the result', (s) => s.comparison.verifiedAt);
  assert.deepEqual([comparison.pendingTables, comparison.problem], [0, null]);
});

test('lists no table if there are too many, counting partitions', LIMIT, async () => {
  await root.query('CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY KEY () PARTITIONS 60');
  const session = { query: async (sql, _, values) => (await root.query(sql, values))[0] };
  const list = (maxTables) => listTables(session, { member: primary.name, epoch: 1 }, maxTables);
  const [few, enough] = [await list(50), await list(100)];
  assert.deepEqual([few.isTooLarge, few.tables, enough.isTooLarge], [true, [], false]);
  assert.equal(enough.tables.find(({ name }) => name === 'parts').storage.length, 60);
  await root.query('DROP TABLE parts');
});

test('finds no difference during writes, XA transactions and DDL', LIMIT, async ({ signal }) => {
  await root.query(`CREATE TABLE counter (id INT PRIMARY KEY, n INT);
    INSERT INTO counter ${numbers(9)} SELECT i, 0 FROM n;
    CREATE TABLE one (id INT PRIMARY KEY); INSERT INTO one VALUES (1);
    CREATE TABLE other (id INT PRIMARY KEY); INSERT INTO other VALUES (2), (3)`);
  const add = (id) => `UPDATE counter SET n = n + 1 WHERE id = ${id}`;
  const stops = await Promise.all([
    ...[1, 2, 3, 4, 5, 6, 7, 8].map((id) => repeat(signal, add(id))),
    repeat(signal, `XA START 'x'; ${add(9)}; XA END 'x'; XA PREPARE 'x'`, "XA COMMIT 'x'"),
    repeat(signal, 'RENAME TABLE one TO was, other TO one, was TO other', 'DO SLEEP(0.05)'),
  ]);
  try {
    for (let round = 0; round < 3; round += 1) {
      const result = await verify(signal);
      assert.equal(result.state, 'equal', result.text);
    }
  } finally {
    await Promise.all(stops.map((stop) => stop()));
  }
  assert.deepEqual(eventsOf('DATA_DIFFERS'), []);
});

test('retries a table at once while a command waits', LIMIT, async () => {
  const { comparisons, clock } = operator.context;
  using holder = await primary.connectAsRoot();
  await holder.query(
    'CREATE TABLE shop.locked (id INT PRIMARY KEY); LOCK TABLES shop.locked WRITE',
  );
  const verified = verify();
  const failed = () =>
    comparisons
      .of([replicas[0].name])
      .find(({ table, failures }) => table.name === 'locked' && failures > 0);
  await waitFor('a failed attempt', failed, 60_000);
  // The delay after many failures.
  Object.defineProperty(failed(), 'notBefore', { get: () => clock.now() + 60_000, set() {} });
  await holder.query('UNLOCK TABLES');
  assert.equal((await verified).state, 'equal');
});

for (const waiter of ['TRUNCATE slow', 'FLUSH TABLES slow; TRUNCATE slow'])
  test(`ends a scan for which this waits: ${waiter}`, LIMIT, async () => {
    // MySQL takes seconds to print these numbers.
    await root.query(`CREATE TABLE IF NOT EXISTS slow (doc JSON); INSERT INTO slow ${numbers(300)}
      SELECT CAST(CONCAT('[', REPEAT('1.2345678901234567e-300,', 10000), '1]') AS JSON) FROM n`);
    await everywhere('SELECT 1');
    const verified = verify();
    const scans = "SELECT 1 FROM performance_schema.processlist WHERE INFO LIKE 'SELECT /*+%slow%'";
    await waitFor('the scan', async () => (await root.query(scans))[0].length > 0, 60_000);
    await root.query(waiter);
    assert.equal(rowsOf(await verified), rowsOf(await verify()), 'the scan has counted its rows');
  });

test('finishes a table whose key is renamed between two ranges', LIMIT, async () => {
  const { comparisons } = operator.context;
  await root.query(`CREATE TABLE big (id INT PRIMARY KEY, n INT);
    INSERT INTO big ${numbers(100_000)} SELECT i, i FROM n; ALTER TABLE big MODIFY n BIGINT`);
  const taskOf = () => comparisons.rebuilt.find(({ table }) => table.name === 'big');
  await waitFor('the first range', () => taskOf()?.rest, { timeoutMs: 90_000, everyMs: 2 });
  await root.query('ALTER TABLE big RENAME COLUMN id TO big_id');
  await waitFor('the last range', () => taskOf() === undefined, 60_000);
});

test('finds and repairs one value that was changed on a replica', LIMIT, async () => {
  const [replica] = replicas;
  const table = "shop.`k?'1`";
  const change = `UPDATE ${table} SET b = 'É\\'9999' WHERE a = 1 AND b = 'é\\'9999'`;
  await writeInto(replica, 'SET sql_log_bin = 0', change);
  const { state, text } = await verify();
  assert.equal(state, 'failed');
  assert.match(
    text,
    new RegExp(`^${replica.name} differs from the primary in \`shop\`.\`k\\?'1\``),
  );
  await assert.rejects(replica.connect('service', { port: 'normal' }));
  await waitFor('the re-seed', () => eventsOf('RESEED_COMPLETED').length === 1, 60_000);
  await waitUntilHealthy(operator);
  const value = `SELECT b FROM ${table} WHERE a = 1 AND b = 'é\\'9999'`;
  assert.deepEqual(await everywhere(value), ["é'9999", "é'9999", "é'9999"]);
  assert.match(await client.metrics(), /^holdfast_operator_data_differences_total 1$/m);
  assert.equal((await verify()).state, 'equal');
});

test(
  'a switchover keeps the IDs that DDL has given to the rows of a keyless table',
  LIMIT,
  async () => {
    // The primary stores the rows in the order of their inserts, and replicas in that of the commits.
    using early = await primary.connectAsRoot();
    await root.query('CREATE TABLE visit (page VARCHAR(9))');
    await early.query("BEGIN; INSERT INTO shop.visit VALUES ('early')");
    await root.query("INSERT INTO visit VALUES ('late')");
    await everywhere('SELECT 1');
    await early.query('COMMIT');
    await root.query(`PREPARE migration FROM 'ALTER TABLE visit ADD id INT AUTO_INCREMENT PRIMARY KEY';
    EXECUTE migration`);
    // The command refuses to wait for re-seeds that take longer than its timeout.
    await waitFor('the switchover', async () => (await client.order('/switchover')).ok, 120_000);
    assert.notEqual(await waitUntilHealthy(operator, 90_000), primary.name);
    const first = 'SELECT page FROM shop.visit WHERE id = 1';
    assert.deepEqual(await valueOnEach(cluster.members, first), ['early', 'early', 'early']);
    assert.equal(eventsOf('DATA_DIFFERS').length, 3);
    const reseeds = eventsOf('RESEED_STARTED', 'RESEED_COMPLETED').slice(2);
    assert.deepEqual(
      reseeds.map(({ code }) => code),
      ['RESEED_STARTED', 'RESEED_COMPLETED', 'RESEED_STARTED', 'RESEED_COMPLETED'],
    );
  },
);
