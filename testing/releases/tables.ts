/* The users' own data: rows, table definitions, and the credentials that give access to them. */

import assert from 'node:assert/strict';
import { value } from '../harness/replication.ts';
import { connect, query, type StoredData } from './installation.ts';

/** The API's rows, and the stored response of an idempotency key. */
export const apiRows: StoredData = ({ released, post, rows }) => {
  let created: Awaited<ReturnType<typeof post>>;
  let before: Awaited<ReturnType<typeof rows>>;
  const count = 'SELECT COUNT(*) AS n FROM holdfast.property';
  return {
    beforeBackup: () => released('seed', '--rows', '150'),
    async afterBackup() {
      created = await post('1 Größe Street');
      assert.equal(created.status, 201);
      before = await rows();
      assert.equal(before.length, 151);
    },
    commit: () => released('mysql', '-e', 'DROP TABLE IF EXISTS absent'),
    async afterUpgrade() {
      assert.deepEqual(await rows(), before);
      assert.deepEqual(await post('1 Größe Street'), created);
      assert.equal((await post('2 Main Street')).status, 201);
    },
    inRestoredData: async (restored) => assert.deepEqual(await restored(count), [{ n: 151 }]),
    inRestoredStack: async () => assert.deepEqual(await rows(), before),
  };
};

const VISITS = "SELECT GROUP_CONCAT(my_row_id, ' ', page ORDER BY my_row_id) FROM visit";

/**
 * The column `my_row_id`, which 0.3.0 added to each table without a primary key, the GTID tags of
 * its gateway, and a database that the settings declare beside one that the CLI created.
 */
export const generatedKeys: StoredData = ({ released, today, healthy }) => {
  let uri: string;
  return {
    async beforeBackup() {
      uri = (await released('database', 'url', 'shop')).trim();
      await released('database', 'create', 'blog');
      await query(uri, 'CREATE TABLE visit (page TEXT)');
      await query(uri, "INSERT INTO visit VALUES ('home')");
      assert.equal(await query(uri, "SELECT @@gtid_executed REGEXP ':[a-z_]'"), 1);
    },
    async afterBackup() {
      await query(uri, "INSERT INTO visit VALUES ('cart')");
      await query(uri, 'CREATE TABLE late SELECT page FROM visit');
    },
    commit: () => query(uri, 'DROP TABLE IF EXISTS absent'),
    async afterUpgrade() {
      assert.equal(await query((await today('database', 'url', 'blog')).trim(), 'SELECT 1'), 1);
      await using app = await connect(uri);
      assert.equal(await value(app, 'SELECT @@max_connections'), 321);
      await app.query("INSERT INTO visit VALUES ('pay')");
      await today('switchover');
      await app.query("INSERT INTO visit VALUES ('done')");
      assert.equal(await value(app, VISITS), '1 home,2 cart,3 pay,4 done');
    },
    async inRestoredStack() {
      await healthy();
      await query(uri, "INSERT INTO visit VALUES ('back')");
      assert.equal(await query(uri, VISITS), '1 home,2 cart,3 back');
      assert.equal(await query(uri, 'SELECT SUM(my_row_id) FROM late'), '3');
    },
  };
};

/** With the default `div_precision_increment`, which no binary log overrides, every row fails. */
const PARTS = `CREATE TABLE part (n INT PRIMARY KEY,
  third VARCHAR(20) AS (CONCAT(n / 3)) STORED, CHECK (LENGTH(third) = 8))`;
const THIRDS = 'SELECT GROUP_CONCAT(third ORDER BY n) AS thirds FROM shop.part';

/**
 * Rows that a restore can replay only with the server variables that the repository records. Each
 * is written after a switchover, on a connection that stays open.
 */
export const serverVariables: StoredData = ({ released, today }) => {
  let uri: string;
  async function switchOverAndInsert(n: number, holdfast: typeof today): Promise<void> {
    await using app = await connect(uri);
    await app.query('SET @n = ?', [n]);
    await holdfast('switchover');
    await app.query('INSERT INTO part (n) VALUES (@n)');
    assert.equal(await value(app, 'SELECT COUNT(*) FROM part'), n);
  }
  return {
    async afterBackup() {
      uri = (await released('database', 'url', 'shop')).trim();
      await query(uri, PARTS);
      await switchOverAndInsert(1, released);
    },
    commit: () => query(uri, 'DROP TABLE IF EXISTS absent'),
    async afterUpgrade() {
      await switchOverAndInsert(2, today);
      assert.equal(await query(uri, THIRDS), '0.333333,0.666667');
    },
    inRestoredData: async (restored) =>
      assert.deepEqual(await restored(THIRDS), [{ thirds: '0.333333' }]),
  };
};
