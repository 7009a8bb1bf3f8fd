import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { mysqlFiles } from '../../../charts-ts/components/mysql.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { valueOnEach } from '../../../operator/testing/root.ts';
import { epochOf } from '../../../testing/harness/cluster.ts';
import { GatewayBed } from '../../../testing/harness/gateway.ts';
import { value } from '../../../testing/harness/replication.ts';
import { Stock } from '../../../testing/oracle/servers/stock.ts';
import { settingsFrom } from '../../config/settings.ts';
import { USERS } from '../../names.ts';
import { ROOT } from '../../paths.ts';

/* Tests a cluster's compatibility with applications and tools written for a stock MySQL server. */

const PAGE = 'docs/reference/mysql-defaults.md';
/** The variable names in the first column of the tables in `PAGE`. */
const LISTED: readonly string[] = readFileSync(join(ROOT, PAGE), 'utf8')
  .split('\n')
  .flatMap((line) => line.split('|')[1]?.match(/(?<=`)[\w*]+(?=`)/g) ?? []);

const isListed = (name: string): boolean => LISTED.some((pattern) => matchesGlob(name, pattern));

const byName = (rows: readonly RowDataPacket[]): ReadonlyMap<string, string> =>
  new Map(rows.map((row) => [String(row['Variable_name']), String(row['Value'])]));

const server = await Stock.start();
const stock = byName(await server.globalVariables());
await server.stop();
const bed = await GatewayBed.start();
await bed.startGateway(0);
after(() => bed.stop());

test(`${PAGE} lists each global variable that differs from a stock server's`, async () => {
  assert.ok(stock.size > 500);
  for (const member of bed.cluster.members) {
    using connection = await member.connect('operator');
    const own = byName((await connection.query<RowDataPacket[]>('SHOW GLOBAL VARIABLES'))[0]);
    const unlisted = [...new Set([...stock.keys(), ...own.keys()])]
      .filter((name) => own.get(name) !== stock.get(name) && !isListed(name))
      .map((name) => `${name} is ${own.get(name)} instead of ${stock.get(name)}`);
    assert.deepEqual(unlisted, []);
  }
});

test('mysql-defaults.md also lists the options that only Kubernetes or non-default settings change', () => {
  const other = { binlogCompatibility: true, burstMemoryMiB: 512, slowQueryMs: 100 };
  for (const mysql of [{}, other]) {
    const text = mysqlFiles(settingsFrom([{ mysql }]))['my.cnf'] ?? assert.fail('no my.cnf');
    const unlisted = [...text.matchAll(/^(?:loose_)?(\w+) = (.*)$/gm)]
      .filter(([, name = '', given]) => given !== stock.get(name) && !isListed(name))
      .map(([line]) => line);
    assert.deepEqual(unlisted, []);
  }
});

test('an account without SUPER can create functions and triggers', async () => {
  const app = await bed.connect({ multipleStatements: true });
  await app.query(`CREATE TABLE price (id INT PRIMARY KEY, cents INT);
    CREATE FUNCTION twice(n INT) RETURNS INT RETURN 2 * n;
    CREATE TRIGGER doubled BEFORE INSERT ON price FOR EACH ROW SET NEW.cents = twice(NEW.cents);
    INSERT INTO price VALUES (1, 21)`);
  assert.equal(await value(app, 'SELECT cents FROM price'), 42);
});

test('a recursive CTE works while 100 idle sessions have used an internal temporary table', async (t) => {
  for (let count = 0; count < 100; count += 1) {
    const idle = await bed.connect();
    t.after(() => idle.destroy());
    await idle.query('SELECT 1 UNION SELECT 2');
  }
  const numbers = 'WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 9)';
  assert.equal(await value(await bed.connect(), `${numbers} SELECT COUNT(*) FROM n`), 9);
});

test('a REPLACE of a parent row triggers the same ON DELETE actions on the primary and the replicas', async () => {
  const app = await bed.connect({ multipleStatements: true });
  const child = (name: string, action: string, parent: number): string =>
    `CREATE TABLE ${name} (id INT PRIMARY KEY, parent INT,
      FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE ${action});
    INSERT INTO ${name} VALUES (1, ${parent})`;
  await app.query(`CREATE TABLE parent (id INT PRIMARY KEY, n INT);
    INSERT INTO parent VALUES (1, 1), (2, 1);
    ${child('deleted', 'CASCADE', 1)};
    ${child('detached', 'SET NULL', 1)};
    ${child('restricting', 'RESTRICT', 2)};
    REPLACE INTO parent VALUES (1, 2)`);
  const { members } = bed.cluster;
  const executed = await value<string>(app, 'SELECT @@global.gtid_executed');
  await valueOnEach(members, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}', 60)`);
  assert.deepEqual(await valueOnEach(members, 'SELECT COUNT(*) FROM shop.deleted'), [0, 0, 0]);
  assert.deepEqual(
    await valueOnEach(members, 'SELECT COUNT(parent) FROM shop.detached'),
    [0, 0, 0],
  );
  await assert.rejects(app.query('REPLACE INTO parent VALUES (2, 2)'), { errno: 1451 });
});

test('a multi-row INSERT … VALUES gets consecutive AUTO_INCREMENT IDs while an INSERT … SELECT runs on the same table', async () => {
  const bulk = await bed.connect();
  const app = await bed.connect();
  await app.query('CREATE TABLE line (id INT AUTO_INCREMENT PRIMARY KEY, batch INT)');
  await app.query("DO GET_LOCK('third row', 0)");
  const copying =
    bulk.query(`INSERT INTO line (batch) SELECT IF(n = 3, GET_LOCK('third row', 60), 1)
    FROM JSON_TABLE('[1, 2, 3, 4, 5]', '$[*]' COLUMNS (n INT PATH '$')) AS numbers`);
  const waiting = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User lock'";
  await waitFor('the third row', async () => (await value(app, waiting)) === 1);
  await app.query('INSERT INTO line (batch) VALUES (2), (2), (2), (2)');
  await app.query("DO RELEASE_LOCK('third row')");
  await copying;
  const batches = await value(app, 'SELECT GROUP_CONCAT(batch ORDER BY id) FROM line');
  assert.equal(batches, '1,1,1,2,2,2,2,1,1');
});

test('accepts ENGINE=MEMORY for temporary tables, but not for permanent ones', async () => {
  const app = await bed.connect();
  await app.query('CREATE TEMPORARY TABLE a (n INT, KEY USING HASH (n)) ENGINE=MEMORY SELECT 1 n');
  await app.execute('CREATE TEMPORARY TABLE b ENGINE=HEAP SELECT 20 n');
  await app.query(
    'CREATE PROCEDURE fill() BEGIN DO 0; CREATE TEMPORARY TABLE c ENGINE=MEMORY SELECT 300 n; END',
  );
  await app.query('CALL fill()');
  assert.equal(await value(app, 'SELECT a.n + b.n + c.n FROM a, b, c'), 321);
  await app.query('CREATE TABLE kept LIKE a');
  for (const client of [app, await bed.connect({ port: (await bed.primary()).port })])
    for (const sql of ['CREATE TABLE lost (n INT) ENGINE=MEMORY', 'ALTER TABLE kept ENGINE=MEMORY'])
      await assert.rejects(client.query(sql), { errno: 3161 });
});

test('using a temporary MEMORY table (emulated with InnoDB) fails after a rollback has undone writes to the table', async () => {
  const app = await bed.connect({ multipleStatements: true });
  const count = (): Promise<number> => value(app, 'SELECT COUNT(*) FROM Log');
  const runEach = async (sql: string): Promise<void> => {
    for (const one of sql.split(';')) await app.query(one);
  };
  await app.execute('CREATE TEMPORARY TABLE IF NOT EXISTS shop.`Log` (n INT) ENGINE=MEMORY');
  await runEach('BEGIN; INSERT Log VALUES (1); COMMIT; BEGIN; SELECT * FROM Log; ROLLBACK');
  assert.equal(await count(), 1);
  for (const end of ['ROLLBACK', 'ROLLBACK TO s; COMMIT']) {
    await runEach(`BEGIN; SAVEPOINT s; INSERT Log VALUES (2); ${end}`);
    await assert.rejects(count(), { errno: 1235, message: /Drop or truncate it/ });
    await app.query('TRUNCATE Log');
    assert.equal(await count(), 0);
  }
  await assert.rejects(app.query('BEGIN; INSERT Log VALUES (3); ROLLBACK; TABLE Log'), {
    errno: 1235,
  });
  await runEach(`DROP TABLE Log; CREATE TEMPORARY TABLE Log (n INT);
    BEGIN; INSERT Log VALUES (4); ROLLBACK`);
  assert.equal(await count(), 0);
  await app.query(
    'CREATE PROCEDURE undoes() BEGIN CREATE TEMPORARY TABLE u (n INT) ENGINE=MEMORY; ROLLBACK; END',
  );
  await assert.rejects(app.query('CALL undoes()'), { errno: 3161 });
});

test('using a temporary MEMORY table (emulated with InnoDB) fails after a failed write, or after a rollback in a procedure', async () => {
  const app = await bed.connect();
  await app.query(`CREATE PROCEDURE report() BEGIN DROP TEMPORARY TABLE IF EXISTS r;
    CREATE TEMPORARY TABLE r (n INT PRIMARY KEY) ENGINE=MEMORY; INSERT r VALUES (1); END`);
  await app.query('CREATE PROCEDURE cancels() ROLLBACK');
  for (const end of ['ROLLBACK', 'CALL cancels()']) {
    for (const sql of ['BEGIN', 'CALL report()', end]) await app.query(sql);
    await assert.rejects(app.query('TABLE r'), { errno: 1235 });
  }
  await app.query('CALL report()');
  assert.equal(await value(app, 'TABLE r'), 1);
  await assert.rejects(app.query('INSERT r VALUES (2), (1)'), { errno: 1062 });
  await assert.rejects(app.query('TABLE r'), { errno: 1235 });
});

test('accepts the non-InnoDB placeholder tables that myloader creates when it restores views', async () => {
  const app = await bed.connect();
  await app.query('CREATE TABLE `v1`(\n`a` int,\n`b c` int\n)ENGINE=MyISAM;\n');
  await app.query("CREATE TABLE IF NOT EXISTS `v2`(\n`a` int\n) ENGINE=MEMORY ENCRYPTION='N';\n");
  assert.equal(await value(app, 'SELECT COUNT(*) FROM v1, v2'), 0);
});

test('using a temporary MEMORY table (emulated with InnoDB) fails after a deadlock has rolled back the transaction', async () => {
  const clients = [await bed.connect(), await bed.connect()] as const;
  await clients[0].query('CREATE TABLE seat (id INT PRIMARY KEY) SELECT 0 id UNION SELECT 1');
  const lock = 'SELECT id FROM seat WHERE id = ? FOR UPDATE';
  for (const [id, app] of clients.entries()) {
    await app.query('CREATE TEMPORARY TABLE tried (n INT) ENGINE=MEMORY');
    await app.beginTransaction();
    await app.query('INSERT tried VALUES (1)');
    await app.query(lock, [id]);
  }
  const ends = await Promise.allSettled(clients.map((app, id) => app.query(lock, [1 - id])));
  const [victim, winner] = ends[0]?.status === 'rejected' ? clients : [clients[1], clients[0]];
  await winner.commit();
  assert.equal(await value(winner, 'TABLE tried'), 1);
  await assert.rejects(victim.query('TABLE tried'), { errno: 1235 });
});

test("a dump tool's global read lock and backup lock cause no failover, and leave none of holdfast's own queries blocked", async (t) => {
  const primary = await bed.primary();
  const app = await bed.connect();
  const epoch = epochOf(bed.operator);
  const dump = await primary.connectAsRoot();
  t.after(() => dump.destroy());
  await app.query('CREATE TABLE note (id INT PRIMARY KEY)');
  await app.beginTransaction();
  await app.query('INSERT INTO note VALUES (1)');
  await dump.query('LOCK INSTANCE FOR BACKUP; FLUSH TABLES WITH READ LOCK');
  const blocked = [app.commit(), (await bed.connect()).query('INSERT INTO note VALUES (2)')];
  // Wait longer than it takes for hung commits to trigger a failover.
  await sleep(5000);
  await dump.query('UNLOCK TABLES; UNLOCK INSTANCE');
  await Promise.all(blocked);
  assert.equal(await value(app, 'SELECT COUNT(*) FROM note'), 2);
  assert.deepEqual([(await bed.primary()).name, epochOf(bed.operator)], [primary.name, epoch]);
  const old = `SELECT COUNT(*) FROM information_schema.processlist
    WHERE command IN ('Query', 'Execute') AND user IN (?) AND time > 3`;
  await waitFor(
    'the end of all queries that began before the dump',
    async () => (await value(dump, old, [Object.values(USERS)])) === 0,
  );
});
