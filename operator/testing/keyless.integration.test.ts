import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { checkStatus } from '../../platform/doctor/check-status.ts';
import { statusLines } from '../../platform/status/status-lines.ts';
import { waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { asRoot, valueOnEach } from './root.ts';
import { cluster, operator } from './shared-cluster.ts';
import { clientOf } from './status.ts';

const LIMIT = { timeout: 120_000 };

const primary = cluster.member(await waitUntilHealthy(operator, 90_000));
const client = await clientOf(operator);
const root = await primary.connectAsRoot();
await root.query('CREATE DATABASE shop; USE shop');
after(() => root.destroy());

async function rowsOf(sql: string): Promise<readonly string[]> {
  const [rows] = await root.query<RowDataPacket[]>(sql);
  return rows.map((row) => Object.values(row).join(' '));
}

/** Runs a query on each member, after the member has applied all transactions. */
async function everywhere(sql: string): Promise<unknown[]> {
  const [executed] = await rowsOf('SELECT @@global.gtid_executed');
  await valueOnEach(cluster.members, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}')`);
  return valueOnEach(cluster.members, sql);
}

const columnsOf = (table: string): string => `SELECT GROUP_CONCAT(column_name ORDER BY column_name)
  FROM information_schema.columns WHERE table_schema = 'shop' AND table_name = '${table}'`;

test(
  'an insert into a table without a primary key does not change LAST_INSERT_ID()',
  LIMIT,
  async () => {
    await root.query(`CREATE TABLE post (id INT AUTO_INCREMENT PRIMARY KEY, title VARCHAR(20));
    CREATE TABLE post_tag (post_id INT NOT NULL, tag VARCHAR(20) NOT NULL,
      FOREIGN KEY (post_id) REFERENCES post (id));
    INSERT INTO post (title) VALUES ('first'), ('second');
    INSERT INTO post (title) VALUES ('third')`);
    for (const tag of ['a', 'b', 'c'])
      await root.query('INSERT INTO post_tag VALUES (LAST_INSERT_ID(), ?)', [tag]);
    assert.deepEqual(await rowsOf('SELECT * FROM post_tag ORDER BY tag'), ['3 a', '3 b', '3 c']);
  },
);

test(
  'ALTER TABLE can add, drop and replace primary keys, with the same result on all members',
  LIMIT,
  async () => {
    await root.query('CREATE TABLE ma (id VARCHAR(40) NOT NULL)');
    assert.deepEqual(await rowsOf(columnsOf('ma')), ['id']);
    await root.query(`ALTER TABLE ma ADD PRIMARY KEY (id);
    CREATE TABLE mb (x INT NOT NULL, y INT NOT NULL, PRIMARY KEY (x));
    ALTER TABLE mb DROP PRIMARY KEY;
    ALTER TABLE mb ADD PRIMARY KEY (x, y);
    CREATE TABLE mc (x INT);
    ALTER TABLE mc ADD id BIGINT AUTO_INCREMENT PRIMARY KEY`);
    assert.deepEqual(await everywhere(columnsOf('mc')), ['id,x', 'id,x', 'id,x']);
  },
);

test(
  'replicas apply DDL that needs innodb_strict_mode = OFF, which is not the default',
  LIMIT,
  async () => {
    const columns = Array.from({ length: 210 }, (_, index) => `c${index} VARCHAR(10)`);
    const create = `CREATE TABLE shop.wide (id INT PRIMARY KEY, ${columns.join()})`;
    await assert.rejects(root.query(create), { errno: 1118 });
    await asRoot(primary, `SET ROLE ALL; SET innodb_strict_mode = OFF; ${create}`);
    assert.deepEqual(await everywhere('SELECT COUNT(*) FROM shop.wide'), [0, 0, 0]);
  },
);

test(
  'sql_generate_invisible_primary_key adds a key when enabled on the primary, but not when enabled only on a replica',
  LIMIT,
  async () => {
    const generate = 'sql_generate_invisible_primary_key = ON';
    const replica = cluster.members.find((one) => one !== primary) ?? assert.fail();
    await asRoot(
      replica,
      `SET ROLE ALL; SET GLOBAL ${generate};
    STOP REPLICA SQL_THREAD FOR CHANNEL ''; START REPLICA SQL_THREAD FOR CHANNEL ''`,
    );
    await asRoot(primary, `SET ROLE ALL; SET ${generate}; CREATE TABLE shop.keyed (n INT)`);
    await root.query(`CREATE TABLE bare (n INT); INSERT INTO keyed VALUES (5), (5);
    ALTER TABLE bare ADD PRIMARY KEY (n); ALTER TABLE bare DROP PRIMARY KEY`);
    assert.deepEqual(await everywhere(columnsOf('bare')), ['n', 'n', 'n']);
    assert.deepEqual(await everywhere('SELECT MAX(my_row_id) FROM shop.keyed'), [2, 2, 2]);
    await root.query('ALTER TABLE keyed DROP COLUMN my_row_id');
    assert.deepEqual(await everywhere(columnsOf('keyed')), ['n', 'n', 'n']);
  },
);

test(
  "the operator's status lists large tables without a primary key, and suggests SQL that gives each row the same key on all members",
  LIMIT,
  async () => {
    const odd = "`shop`.`it's ``é```";
    await root.query(`CREATE TABLE ${odd} (n INT, \`order\` TEXT, doc JSON, photo BLOB, at TIMESTAMP);
    CREATE TABLE counted (id INT AUTO_INCREMENT, n INT, KEY (id));
    CREATE TABLE parts (n INT NOT NULL) PARTITION BY KEY (n) PARTITIONS 2;
    CREATE TABLE covered (n INT NOT NULL UNIQUE);
    CREATE TABLE parent (n INT PRIMARY KEY);
    CREATE TABLE child (n INT,
      FOREIGN KEY (n) REFERENCES parent (n) ON UPDATE CASCADE ON DELETE SET NULL)`);
    // Make the row order differ between members: the primary stores these two rows in insert order,
    // and a replica in commit order.
    await root.query(`BEGIN; INSERT INTO ${odd} (\`order\`) VALUES ('a')`);
    await asRoot(primary, `INSERT INTO ${odd} (\`order\`) VALUES ('A')`);
    await everywhere('SELECT 1');
    await root.query('COMMIT');
    const stored = await everywhere(`SELECT GROUP_CONCAT(\`order\`) FROM ${odd}`);
    assert.deepEqual(new Set(stored), new Set(['a,A', 'A,a']));
    const numbers = Array.from({ length: 15_000 }, (_, n) => `(${n})`).join();
    for (const table of ['covered', 'parent', 'child', 'counted', 'parts', odd])
      await root.query(`INSERT INTO ${table} (n) VALUES ${numbers}`);

    const status = await client.statusWhen('four tables', (now) => now.keylessTables?.length === 4);
    const { keylessTables = [] } = status;
    assert.deepEqual(keylessTables.map(({ table }) => table).toSorted(), [
      '`shop`.`child`',
      '`shop`.`counted`',
      odd,
      '`shop`.`parts`',
    ]);
    const view = { operator: status, processes: [], events: [], startedAt: '2026-01-01T00:00:00Z' };
    const remedies = checkStatus(view).map(({ remedy }) => remedy);
    const lines = statusLines(view, { events: 0, members: 'hidden' });
    const reports = [lines.join(), remedies.join(), await client.metrics()];
    for (const { table, statement } of keylessTables) {
      for (const report of reports) assert.ok(report.includes(statement), report);
      await root.query(statement);
      assert.notDeepEqual(await rowsOf(`SHOW KEYS FROM ${table} WHERE Key_name = 'PRIMARY'`), []);
    }
    const ids = await everywhere(`SELECT holdfast_row_id FROM ${odd} WHERE HEX(\`order\`) = '41'`);
    assert.equal(typeof ids[0], 'number');
    assert.equal(new Set(ids).size, 1);
    await client.statusWhen('no table', (now) => now.keylessTables?.length === 0);
    assert.doesNotMatch(await client.metrics(), /keyless_table_rows\{/);
  },
);
