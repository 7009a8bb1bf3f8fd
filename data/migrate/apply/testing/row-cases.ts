import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { PlainServer } from '../../../../testing/harness/stock-server.ts';
import { link } from './link.ts';

/** Returns an SQL table expression with the numbers from 1 to `count` in the column `i`. */
export const numbers = (count: number): string =>
  `JSON_TABLE(CONCAT('[0', REPEAT(',0', ${count - 1}), ']'), '$[*]' COLUMNS (i FOR ORDINALITY)) numbers`;

const CASCADES = `CREATE TABLE child (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES t (id) ON DELETE CASCADE ON UPDATE CASCADE);
  CREATE TABLE leaf (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES child (id) ON DELETE SET NULL);
  CREATE TABLE tree (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES tree (id) ON DELETE CASCADE);
  INSERT INTO t SELECT i, i FROM ${numbers(9)}; INSERT INTO child TABLE t; INSERT INTO leaf TABLE t;
  INSERT INTO tree VALUES (1, NULL), (2, 1), (3, 2), (4, NULL)`;

const CASES: Readonly<Record<string, { readonly schema?: string; readonly sql: string }>> = {
  'a statement that also changes another database': {
    sql: `INSERT INTO t VALUES (1, 1); INSERT INTO other.t VALUES (1, 1);
      UPDATE t a STRAIGHT_JOIN other.t b SET a.n = 2, b.n = 2;
      CREATE TRIGGER other.copy BEFORE INSERT ON other.t FOR EACH ROW INSERT INTO app.t VALUES (NEW.id, 7);
      INSERT INTO other.t VALUES (2, 2), (3, 3)`,
  },
  'minimal row images and partial JSON updates': {
    schema:
      'CREATE TABLE j (id INT PRIMARY KEY, n INT DEFAULT 5, doc JSON, at DATETIME(6) DEFAULT NOW(6) ON UPDATE NOW(6), u CHAR(36) DEFAULT (UUID()))',
    sql: `SET binlog_row_image = MINIMAL, binlog_row_value_options = PARTIAL_JSON, binlog_rows_query_log_events = ON;
      INSERT INTO j (id, doc) SELECT i, JSON_OBJECT('a', 1, 'b', REPEAT('x', 200)) FROM ${numbers(3)};
      UPDATE j SET doc = JSON_SET(doc, '$.a', 2) WHERE id = 1; DELETE FROM j WHERE id = 2`,
  },
  savepoints: {
    sql: `BEGIN; INSERT INTO t VALUES (1, 1); SAVEPOINT \`é\`; INSERT INTO t VALUES (2, 2); ROLLBACK TO \`é\`;
      INSERT INTO t VALUES (3, 3); COMMIT`,
  },
  'XA in another database': {
    sql: `XA START 'x'; INSERT INTO other.t VALUES (1, 1); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x';
      INSERT INTO t VALUES (1, 1)`,
  },
  cascades: {
    schema: CASCADES,
    sql: `DELETE FROM t WHERE id < 3; UPDATE t SET id = 30 WHERE id = 3; REPLACE INTO t VALUES (4, 0);
      INSERT INTO t VALUES (5, 0) ON DUPLICATE KEY UPDATE id = 50; DELETE FROM tree WHERE id = 1;
      SET foreign_key_checks = OFF; DELETE FROM t WHERE id = 6; INSERT INTO child VALUES (99, 99)`,
  },
  'CREATE TABLE … SELECT between other transactions': {
    sql: `INSERT INTO t VALUES (1, 1); CREATE TABLE made (PRIMARY KEY (id)) SELECT * FROM t;
      CREATE TABLE other.made SELECT * FROM t; ALTER TABLE t ADD m INT; INSERT INTO t VALUES (2, 2, 2)`,
  },
  'large statements, with and without compression and checksums': {
    schema: 'CREATE TABLE b (id SERIAL, data BLOB)',
    sql: ['NONE', 'CRC32']
      .flatMap((checksum) =>
        ['ON', 'OFF'].map(
          (compression) => `SET GLOBAL binlog_checksum = ${checksum};
        SET binlog_transaction_compression = ${compression}; INSERT INTO b (data) VALUES ('small');
        INSERT INTO b (data) SELECT RANDOM_BYTES(1000) FROM ${numbers(1200)}; FLUSH BINARY LOGS`,
        ),
      )
      .join(';'),
  },
};

/**
 * Runs subtests that replicate various row changes from `origin` to `destination`, and compare the
 * results.
 */
export async function rowCases(
  t: TestContext,
  origin: PlainServer,
  destination: PlainServer,
): Promise<void> {
  for (const [name, { schema, sql }] of Object.entries(CASES))
    await t.test(name, async () => {
      using pair = await link(origin, destination, schema);
      await pair.apply(sql);
      for (const { Tables_in_app: table } of await origin.sql<Record<string, string>>(
        'SHOW TABLES IN app',
      ))
        await pair.assertEqual(`TABLE app.${table} ORDER BY id`);
      assert.deepEqual(await destination.sql('TABLE other.t'), []);
    });

  await t.test(
    'applies row changes when a table has a generated invisible primary key on only one of the two servers',
    async () => {
      using pair = await link(origin, destination);
      const tables = (keyed: string, keyless: string): string => `SET sql_log_bin = OFF;
      CREATE TABLE app.${keyless} (a BIGINT, b BIGINT); SET sql_generate_invisible_primary_key = ON;
      CREATE TABLE app.${keyed} (a BIGINT, b BIGINT)`;
      await origin.sql(tables('x', 'y'));
      await destination.sql(tables('y', 'x'));
      await using follower = pair.start();
      for (const table of ['app.y', 'app.x']) {
        await origin.sql(`INSERT INTO ${table} VALUES (30, 40), (30, 40), (30, 40);
        UPDATE ${table} SET b = 41 LIMIT 1; DELETE FROM ${table} WHERE b = 40 LIMIT 1`);
        await follower.caughtUp();
        await pair.assertEqual(`TABLE ${table} ORDER BY b`);
      }
    },
  );
}
