import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { applierOn } from '../../data/migrate/access/applier.ts';
import { ACCESS } from '../../data/migrate/access/ledger.ts';
import { link } from '../../data/migrate/apply/testing/link.ts';
import { check } from '../../data/migrate/check/check.ts';
import { migration } from '../../data/migrate/copy/testing/pair.ts';
import { contentOf } from '../../data/migrate/ddl/testing/content.ts';
import { catchUp, followFromNow } from '../../data/migrate/ddl/testing/following.ts';
import { type PlainServer, skipWithout, startPlainServer } from '../harness/stock-server.ts';

/* Cases in which the source and its copy would compare as equal, but behave differently. */

const cluster = await startPlainServer({ options: ['--server-id=2'] });
after(() => cluster[Symbol.asyncDispose]());

const EXACT = `CREATE TABLE fine (ts TIMESTAMP, dt DATETIME, day DATE AS (DATE(ts)),
  live BOOL AS (IF(ts IS NULL, 1, NULL)) STORED UNIQUE, KEY (ts), KEY ((DATE(dt))),
  v CHAR(9), KEY (v), KEY ((LOWER(v))), KEY ((STR_TO_DATE(v, '%d.%m.%Y'))), j JSON, n INT AS (j->>'$.day') STORED,
  a FLOAT DEFAULT 0.1, b FLOAT(12, 2) NOT NULL DEFAULT 1234567.89, c FLOAT DEFAULT (1234567),
  d FLOAT ZEROFILL DEFAULT 1e-9 INVISIBLE, e ENUM('?') CHARSET utf8mb3, f SET('é'));
  CREATE TABLE words (a TEXT, b TEXT, FULLTEXT (a, b)) CHARSET latin1 SELECT 'the word' AS a;
  CREATE VIEW seen AS TABLE fine`;
const FLOAT_DEFAULT = 'CREATE TABLE t (v FLOAT NOT NULL DEFAULT 1234567)';

const REFUSED: readonly (readonly [string, RegExp])[] = [
  ['CREATE TABLE t (n INT, KEY i ((FROM_UNIXTIME(n))))', /index `i` .* UTC/],
  ["CREATE TABLE t (j JSON, KEY i ((CAST(j->>'$.at' AS DATETIME))))", /index `i` .* UTC/],
  ["CREATE TABLE t (j JSON, d DATE AS (j->>'$.at'), KEY i (d))", /index `i` .* UTC/],
  ['CREATE TABLE t (v CHAR(30), KEY i ((HOUR(v))))', /index `i` .* UTC/],
  ["CREATE TABLE t (d DATETIME, KEY i ((CONVERT_TZ(d, '+00:00', 'SYSTEM'))))", /index `i` .* UTC/],
  ['CREATE TABLE t (dt DATETIME, ts TIMESTAMP AS (dt), KEY i (ts))', /index `i` .* UTC/],
  [
    "CREATE TABLE t (v TEXT, FULLTEXT (v) WITH PARSER ngram COMMENT 'c')",
    /ngram_token_size is 3 on the source and 2/,
  ],
  ['CREATE TABLE t (ts TIMESTAMP, KEY i ((DATE(ts))))', /index `i` of `shop`.`t` is computed/],
  [
    'CREATE TABLE t (é TIMESTAMP, d DATE AS (é), y INT AS (YEAR(d)), KEY i (y))',
    /index `i` .* UTC/,
  ],
  ['CREATE TABLE t (ts TIMESTAMP, d DATE AS (DATE(TS)) STORED)', /column `d` .* UTC/],
  [`${FLOAT_DEFAULT} SELECT 1 AS v`, /rounded to 1234570/],
  ["SET NAMES utf8mb4; CREATE TABLE t (v ENUM('a', '👍'))", /`v` of `shop`.`t` has an emoji/],
  [
    'CREATE TRIGGER audit AFTER INSERT ON fine FOR EACH ROW INSERT INTO other.t VALUES (1, 1)',
    /trigger shop.audit uses the database other/,
  ],
];

async function findings(source: PlainServer, wayBack = false, severity = 'error'): Promise<string> {
  const servers = { source: source.as('source'), cluster: cluster.as('cluster') };
  const report = await check(
    servers,
    { databases: ['shop'], wayBack },
    AbortSignal.timeout(60_000),
  );
  return report.findings
    .flatMap((one) => (one.severity === severity ? one.problem : []))
    .join('\n');
}

async function definitions(t: TestContext, source: PlainServer): Promise<void> {
  await t.test(
    "if a migration has rounded a FLOAT column's default, verification suggests an ALTER TABLE for the source, which also corrects the default on the cluster",
    async () => {
      await using run = await migration(source, cluster, FLOAT_DEFAULT);
      await run.copy();
      const refusal = String(await run.differences().catch(String));
      await source.sql(/ALTER TABLE .*\)/.exec(refusal)?.[0] ?? assert.fail(refusal));
      assert.deepEqual(await run.differences(), []);
      await cluster.sql('INSERT INTO shop.t VALUES ()');
      assert.deepEqual(await cluster.sql('SELECT v * 1e0 AS v FROM shop.t'), [{ v: 1_234_567 }]);
    },
  );

  await source.sql('CREATE DATABASE other');
  for (const [sql, message] of REFUSED)
    await t.test(
      `migrate check and migrate verify refuse a source on which this SQL has run: ${sql}`,
      async () => {
        await using run = await migration(source, cluster, EXACT);
        await run.copy();
        assert.deepEqual(await run.differences(), []);
        await source.sql(`USE shop; ${sql}`);
        await assert.rejects(run.differences(), { name: 'Refused', message });
        assert.match(await findings(source), message);
      },
    );
}

async function stopwords(t: TestContext, source: PlainServer): Promise<void> {
  const seed = "CREATE TABLE t (value VARCHAR(9)); INSERT INTO t VALUES ('the who')";
  const index = 'CREATE FULLTEXT INDEX i ON shop.t (value)';
  for (const [name, value] of Object.entries({
    innodb_ft_enable_stopword: 'OFF',
    innodb_ft_server_stopword_table: "'shop/t'",
    innodb_ft_user_stopword_table: "'shop/t'",
  }))
    await t.test(
      `a difference in ${name} between source and cluster blocks the migration only if the source has a FULLTEXT index`,
      async (t) => {
        t.after(() => source.sql(`SET GLOBAL ${name} = DEFAULT`));
        await using _ = await migration(source, cluster, `${seed}; SET GLOBAL ${name} = ${value}`);
        assert.doesNotMatch(await findings(source), /MATCH/);
        await source.sql('CREATE TABLE shop.u (v TEXT, FULLTEXT (v))');
        assert.match(await findings(source), new RegExp(name));
      },
    );

  await t.test(
    'refuses to migrate a FULLTEXT index that was built with stopwords disabled for the session',
    async (t) => {
      const setBoth = (value: string) =>
        Promise.all(
          [source, cluster].map(({ sql }) =>
            sql(`SET GLOBAL innodb_ft_enable_stopword = ${value}`),
          ),
        );
      t.after(() => setBoth('ON'));
      await using run = await migration(
        source,
        cluster,
        `${seed}; SET innodb_ft_enable_stopword = OFF; ${index} INVISIBLE`,
      );
      await run.copy();
      await assert.rejects(run.differences(), /`i` of `shop`.`t` finds stopwords on one side only/);
      await setBoth('OFF');
      await source.sql(`DROP INDEX i ON shop.t; ${index}`);
      assert.deepEqual(await run.differences(), []);
    },
  );
}

async function definers(t: TestContext, source: PlainServer): Promise<void> {
  await using run = await migration(
    source,
    cluster,
    'CREATE DEFINER = stand_in EVENT e ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1',
  );
  const { databases, destination } = run.direction;
  await run.copy();
  await cluster.sql('CREATE USER IF NOT EXISTS admin, app, stand_in');
  await ACCESS.reset(run.session, { databases, users: ['app'], logins: [], events: [] });
  const direction = {
    ...run.direction,
    destination: await applierOn(destination, databases, run.signal),
  };
  async function apply(sql: string): Promise<void> {
    await followFromNow(direction, run.signal);
    await source.sql(`USE shop; ${sql}`);
    await catchUp(direction, run.signal);
  }
  for (const user of ['app', 'newcomer', 'stand_in', 'root@localhost'])
    await t.test(`a migration replicates a view whose definer is ${user}`, () =>
      apply(`CREATE OR REPLACE DEFINER = ${user} VIEW v AS SELECT 1`),
    );
  for (const sql of [
    'CREATE DEFINER = holdfast_operator PROCEDURE p() DO 1',
    'ALTER DEFINER = admin@localhost VIEW v AS SELECT 2',
    "ALTER DEFINER = 'admin'@'%' EVENT e DO DO 2",
    String.raw`ALTER DEFINER = 'ad\min' EVENT e DO DO 3`,
  ])
    await t.test(
      `a migration stops replicating at DDL whose definer may be an unrelated account of the cluster: ${sql}`,
      async () => {
        using root = await cluster.connect();
        const before = await contentOf(root, 'shop');
        await assert.rejects(apply(sql), { name: 'Broken', message: /its definer/ });
        assert.deepEqual(await contentOf(root, 'shop'), before);
      },
    );
}

test("a migration's verification detects an XA transaction that was left in the PREPARED state on the source before the data was copied", async () => {
  await using source = await startPlainServer();
  await using run = await migration(source, cluster, 'CREATE TABLE t (id INT PRIMARY KEY)');
  await source.sql("XA START 'x'; INSERT INTO shop.t VALUES (1); XA END 'x'; XA PREPARE 'x'");
  await run.copy();
  await assert.rejects(run.differences(), /prepared XA/);
  await source.sql("XA COMMIT 'x'");
  assert.deepEqual(await run.differences(), ['rows of table `shop`.`t`']);
});

test('refuses to migrate an index on JSON_VALUE with RETURNING DATETIME', async () => {
  await using source = await startPlainServer();
  const index = (type: string) => `((JSON_VALUE(j, '$.at' RETURNING ${type})))`;
  await using _ = await migration(
    source,
    cluster,
    `CREATE TABLE t (j JSON, KEY n ${index('UNSIGNED')}, KEY i ${index('DATETIME')});
    CREATE TABLE zoned (dt DATETIME); SET time_zone = '+02:00'; INSERT INTO zoned
      VALUES (JSON_VALUE('{"at": "2020-01-01 10:00:00+11:00"}', '$.at' RETURNING DATETIME))`,
  );
  assert.deepEqual((await findings(source)).match(/index `\w+`/g), ['index `i`']);
  // Demonstrate why the index is refused: the result of the JSON_VALUE expression depends on the
  // time zone of the session that wrote the row.
  assert.deepEqual(await source.sql('SELECT HOUR(dt) AS h FROM shop.zoned'), [{ h: 1 }]);
});

test('refuses an index on an expression only if it reads a zero or invalid date', async () => {
  await using source = await startPlainServer();
  const dates = { valid: '2024-02-29', zero: '0000-00-00', day: '2026-01-00', odd: '2026-02-31' };
  const tables = Object.entries(dates).map(
    ([name, date]) => `CREATE TABLE ${name}_t (id INT PRIMARY KEY, d DATETIME, KEY (d),
        KEY ${name} ((DATE(d)))); INSERT ${name}_t VALUES (1, '${date}'), (2, NULL)`,
  );
  await using _ = await migration(
    source,
    cluster,
    `SET sql_mode = 'ALLOW_INVALID_DATES'; ${tables.join(';')}`,
  );
  assert.deepEqual((await findings(source)).match(/(?<=index `)\w+/g)?.sort(), [
    'day',
    'odd',
    'zero',
  ]);
});

test('warns about exactly the keyless tables that MySQL would search by a SPATIAL index', async () => {
  await using source = await startPlainServer();
  const table = (name: string, keys: string): string =>
    `CREATE TABLE ${name} (n INT, g POINT SRID 0 NOT NULL, plain POINT NOT NULL, ${keys})`;
  await using _ = await migration(
    source,
    cluster,
    `${table('a', 'SPATIAL KEY (g), KEY (n)')};
    ${table('b', 'UNIQUE ((n + 1)), KEY (n) INVISIBLE, SPATIAL KEY (g)')};
    ${table('c', 'KEY (n), SPATIAL KEY (g)')};
    ${table('d', 'SPATIAL KEY (g), PRIMARY KEY (n)')};
    ${table('e', 'SPATIAL KEY (plain), SPATIAL KEY (g) INVISIBLE')}`,
  );
  const warnings = await findings(source, false, 'warning');
  assert.deepEqual(warnings.match(/`\w`(?= has no primary key.* SPATIAL index `g`)/g)?.sort(), [
    '`a`',
    '`b`',
  ]);
});

test('verification fails if the source has an enabled scheduled event but its event scheduler is off, because the cluster would run the event', async () => {
  await using source = await startPlainServer({ options: ['--event-scheduler=OFF'] });
  await using run = await migration(source, cluster, 'CREATE TABLE t (id INT PRIMARY KEY)');
  await run.copy();
  assert.deepEqual(await run.differences(), []);
  await source.sql('USE shop; CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DELETE FROM t');
  await assert.rejects(run.differences(), { name: 'Refused', message: /scheduler is off/ });
  await source.sql('ALTER EVENT shop.e DISABLE');
  assert.deepEqual(await run.differences(), []);
});

test("refuses --way-back (reverse replication after the cutover) if the source's Performance Schema is off", async () => {
  await using source = await startPlainServer({ options: ['--performance-schema=OFF'] });
  await using _ = await migration(source, cluster, 'CREATE TABLE t (id INT PRIMARY KEY)');
  assert.doesNotMatch(await findings(source), /Performance Schema/);
  assert.match(await findings(source, true), /Performance Schema is off/);
});

for (const series of ['8.0', '9.7'] as const)
  test(
    `detects definitions and settings of MySQL ${series} that would behave differently after a migration`,
    { skip: skipWithout(series), timeout: 600_000 },
    async (t) => {
      await using source = await startPlainServer({
        series,
        options: ['--replica-skip-errors=1062', '--ngram-token-size=3'],
      });
      await definitions(t, source);
      await stopwords(t, source);
      await definers(t, source);

      await t.test(
        'refuses --way-back (reverse replication after the cutover) if the source has replica_skip_errors set',
        async () => {
          assert.doesNotMatch(await findings(source), /skip_errors/);
          assert.match(await findings(source, true), /replica_skip_errors/);
          using pair = await link(cluster, source);
          await source.sql('INSERT INTO app.t VALUES (1, 0)');
          await assert.rejects(pair.apply('INSERT INTO t VALUES (1, 9)'), /replica_skip_errors/);
        },
      );

      await t.test(
        'refuses to apply changes while replica_type_conversions on the destination allows truncating values',
        async (t) => {
          t.after(() => cluster.sql('SET GLOBAL replica_type_conversions = DEFAULT'));
          using pair = await link(source, cluster);
          await cluster.sql(
            "SET GLOBAL replica_type_conversions = 'ALL_LOSSY'; ALTER TABLE app.t MODIFY n TINYINT",
          );
          await assert.rejects(
            pair.apply('INSERT INTO t VALUES (1, 999)'),
            /replica_type_conversions/,
          );
        },
      );
    },
  );
