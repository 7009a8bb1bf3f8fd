import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { parse } from 'yaml';
import { whyRefused } from '../../common/config/mysql-options.ts';
import { BEHAVIOR, LIMITS, MINOR } from '../../common/mysql/known-variables.ts';
import { validateOptions } from '../../common/servers/mysql/options.ts';
import { check } from '../../data/migrate/check/check.ts';
import { linesOf } from '../../data/migrate/check/finding.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { testPrograms } from '../harness/servers.ts';
import { type PlainServer, skipWithout, startPlainServer } from '../harness/stock-server.ts';
import { sqlIn, yamlIn } from './fixtures/remedies.ts';

const cluster = await startPlainServer({ options: ['--partial-revokes'] });
after(cluster[Symbol.asyncDispose]);
await cluster.sql("INSTALL COMPONENT 'file://component_classic_hashing'");

async function report(
  source: PlainServer,
  user = 'root',
  signal = AbortSignal.timeout(120_000),
): Promise<string> {
  const servers = { source: source.as('source', { user }), cluster: cluster.as('cluster') };
  const { findings, missingGrants } = await check(
    servers,
    { databases: ['shop'], wayBack: false },
    signal,
  );
  return [...findings.flatMap(linesOf), ...missingGrants].join('\n');
}

const scratch = () => cluster.sql("SHOW DATABASES LIKE 'holdfast%'");
const NOT_READY = /^(?:error|incompatible)/m;

const SCHEMA = `CREATE DATABASE other; CREATE TABLE other.t (id INT); CREATE DATABASE shop; USE shop;
  CREATE USER mover; CREATE USER app IDENTIFIED BY 'a'; GRANT ALL ON shop.* TO app;
  CREATE TABLE shop (id INT PRIMARY KEY, qualify TEXT); CREATE TABLE gone (id INT);
  CREATE TABLE item (id INT, FOREIGN KEY (id) REFERENCES shop (id) ON DELETE CASCADE);
  CREATE DEFINER = app FUNCTION f(n INT) RETURNS INT DETERMINISTIC RETURN (SELECT COUNT(*) FROM shop.item);
  CREATE DEFINER = app PROCEDURE p() DELETE FROM shop.item;
  CREATE DEFINER = app TRIGGER t AFTER INSERT ON shop.shop FOR EACH ROW INSERT INTO shop.item VALUES (NEW.id);
  CREATE DEFINER = app VIEW z AS SELECT f(shop.id) AS n FROM item AS shop;
  CREATE DEFINER = app VIEW a AS TABLE z`;
const VALID = [
  'CALL shop.p()',
  "INSERT INTO shop VALUES (1, 'secret 🙂')",
  'SELECT shop.id, shop.f(1) FROM shop.shop, a',
  'DELETE shop FROM shop, item WHERE shop.id = 9',
  'SHOW TABLES FROM shop',
  'SHOW COLUMNS FROM item FROM shop',
  'SET NAMES utf8mb4',
  "SELECT MD5(`qualify`), SHA1(CONCAT(id)), MD5('secret') FROM shop",
  'TABLE gone',
  'DROP TABLE gone',
  'CREATE TEMPORARY TABLE brief (id INT) ENGINE = MEMORY',
  'INSERT INTO brief VALUES (1)',
  `SELECT '${'secret'.repeat(300)}' FROM item`,
];
const FAILING: readonly (readonly [string, RegExp])[] = [
  ["SELECT id FROM shop WHERE qualify = 'secret'", /- SELECT `id` .* = \? \(error 1064.*QUALIFY/],
  ["UPDATE shop SET qualify = CONCAT(qualify, 'secret')", /- UPDATE .*error 1064/],
  ["UPDATE item SET id = service_release_locks('secret')", /- UPDATE `item` .*error 1305/],
  ['SELECT MD5(id) FROM item', /- SELECT `MD5` \( `id` \).*CONCAT/],
  ['SHOW SLAVE STATUS', /- SHOW \w+ STATUS \(error 1064/],
  ['SELECT @@expire_logs_days', /expire_logs_days.*error 1193/],
  ['TABLE other.t', /- TABLE .*uses the database other/],
  ["SELECT LOAD_FILE('secret')", /server's files.*\n.*LOAD_FILE/],
  ['CREATE TEMPORARY TABLE m (id INT) ENGINE = MyISAM', /3161.*\n.*TEMPORARY TABLE `m`/],
  [
    'DELETE s, i FROM shop s JOIN item i USING (id) WHERE id = 9',
    /cascading child.*\n.*DELETE `s`/,
  ],
  ["DO GET_LOCK('secret', 0)", /A failover closes .* named locks/],
];

test(
  'lists the statements that would fail, without executing them or showing values',
  { skip: skipWithout('8.0') },
  async () => {
    await using source = await startPlainServer({ series: '8.0' });
    await source.sql(SCHEMA);
    await source.sql(sqlIn(await report(source, 'mover')));
    using application = await source.connect();
    for (const sql of ['USE shop', ...VALID]) await application.query(sql);
    for (const user of ['mover', 'root', 'mover']) {
      const text = await report(source, user);
      assert.doesNotMatch(text, NOT_READY);
      assert.match(text, /Not checked: 1 longer than/);
    }

    await source.sql(
      "CREATE FUNCTION service_release_locks RETURNS INT SONAME 'locking_service.so'",
    );
    for (const [sql] of FAILING) await application.query(sql);
    const position = await source.sql('SHOW BINARY LOGS');
    for (const user of ['root', 'mover']) {
      const text = await report(source, user);

      for (const [, expected] of FAILING) assert.match(text, expected);
      assert.doesNotMatch(text, /secret/);
    }
    assert.deepEqual(await source.sql('SHOW BINARY LOGS'), position);
    await source.sql(sqlIn(await report(source, 'mover')));
    assert.doesNotMatch(await report(source, 'mover'), NOT_READY);

    await source.sql('CREATE PROCEDURE shop.token() SELECT MD5(RAND())');
    assert.match(await report(source, 'mover'), /incompatible: The routine shop.token calls MD5/);
    await source.sql(
      'DROP PROCEDURE shop.token; CREATE PROCEDURE shop.token() SELECT MD5(CONCAT(RAND()))',
    );
    assert.doesNotMatch(await report(source, 'mover'), NOT_READY);

    await source.sql(
      'REVOKE SELECT ON performance_schema.events_statements_summary_by_digest FROM mover',
    );
    const denied = await report(source, 'mover');
    assert.match(denied, /warning: .*cannot read their digests/);
    await source.sql(sqlIn(denied));
    assert.doesNotMatch(await report(source, 'mover'), /cannot read their digests/);
  },
);

for (const series of ['8.0', '8.4', '9.7'] as const)
  test(
    `rehearses every kind of object of MySQL ${series} without a false alarm`,
    { skip: skipWithout(series) },
    async () => {
      await using source = await startPlainServer({ series });
      const sql = readFileSync(
        new URL('../../data/migrate/copy/testing/everything.sql', import.meta.url),
        'utf8',
      );
      await source.sql(`CREATE DATABASE shop; USE shop; ${sql}`);
      await source.sql(`SET innodb_strict_mode = OFF;
      CREATE TABLE shop.wide_row (${Array.from({ length: 210 }, (_, n) => `c${n} VARCHAR(10)`).join()})`);
      assert.doesNotMatch(await report(source), NOT_READY);

      using application = await source.connect();
      await application.query('CREATE DATABASE other; CREATE TABLE other.t (id INT); USE shop');
      await application.execute('SELECT ? FROM other.t', [1]);
      assert.match(
        await report(source),
        series === '9.7'
          ? /- SELECT .*uses the database other/
          : /prepared statements were not checked/,
      );
    },
  );

test('reports each documented difference that only an execution would show', async () => {
  await using source = await startPlainServer();
  await source.sql(`CREATE DATABASE shop; USE shop; CREATE TABLE p (id INT PRIMARY KEY);
    CREATE TABLE c (id INT, FOREIGN KEY (id) REFERENCES p (id) ON DELETE CASCADE);
    CREATE PROCEDURE export_all() SELECT 1 INTO OUTFILE 'x';
    REPLACE INTO p VALUES (1); REPLACE INTO c VALUES (1); GET DIAGNOSTICS CONDITION 1 @a = MYSQL_ERRNO;
    XA START 'x'; XA END 'x'; XA ROLLBACK 'x'; SET sql_log_bin = 0; SET default_week_format = 3`);
  const expected = [
    /REPLACE of a parent.*\n.*`p`.*\n +When/,
    /files.*export_all/,
    /error 1235/,
    /An XA/,
    /Replicas ignore/,
    /control the binary log/,
  ];
  const text = await report(source);
  for (const one of expected) assert.match(text, one);
  await source.sql(sqlIn(text));
  const remedied = await report(source);
  for (const one of expected) assert.doesNotMatch(remedied, one);
});

test('the remedies for the way back and for lower_case_table_names work', async () => {
  await using source = await startPlainServer({
    options: ['--lower-case-table-names=1', '--replica-type-conversions=ALL_LOSSY'],
  });
  await source.sql('CREATE DATABASE shop; USE shop; CREATE TABLE t (id INT); TABLE SHOP.T');
  await source.sql("CREATE USER app IDENTIFIED BY 'a'; GRANT ALL ON shop.* TO app");
  const reportFor = async (target: PlainServer): Promise<string> => {
    const servers = { source: source.as('source'), cluster: target.as('cluster') };
    const { findings } = await check(
      servers,
      { databases: ['shop'], wayBack: true },
      AbortSignal.timeout(60_000),
    );
    return findings.flatMap(linesOf).join('\n');
  };
  const text = await reportFor(cluster);
  assert.match(text, /type_conversions.*new installation.*trust_function_creators/s);
  await source.sql(sqlIn(text));
  const { mysql } = parse(yamlIn(text)) as { mysql: { config: Record<string, string> } };
  const options = Object.entries(mysql.config).map(
    ([name, value]) => `--${name.replaceAll('_', '-')}=${value}`,
  );
  await using fresh = await startPlainServer({ options });
  assert.doesNotMatch(await reportFor(fresh), /^error|^incompatible|trust_function_creators/m);
});

test('an interrupted rehearsal drops its databases, and no others', async () => {
  await using source = await startPlainServer({ options: ['--performance-schema=OFF'] });
  const tables = Array.from({ length: 200 }, (_, n) => `CREATE TABLE shop.t${n} (id INT)`);
  await source.sql(`CREATE DATABASE shop; ${tables.join(';')}`);
  await cluster.sql('CREATE DATABASE holdfast_rehearsal_notes');
  const before = await scratch();
  const stop = new AbortController();
  const ended = assert.rejects(report(source, 'root', stop.signal));
  await waitFor('the rehearsal', async () => (await scratch()).length === 2, 60_000, 5);
  stop.abort();
  await ended;
  await waitFor('the cleanup', async () => (await scratch()).length === 1, 60_000);
  assert.match(await report(source), /not checked, because the source's Performance Schema is off/);
  assert.deepEqual(await scratch(), before);
});

test('holdfast and mysqld accept every option that the check can propose', async () => {
  const options: Record<string, string> = {};
  for (const name of [...BEHAVIOR, ...MINOR, ...LIMITS]) {
    const [row] = await cluster.sql<{ Value: string }>(`SHOW GLOBAL VARIABLES LIKE '${name}'`);
    options[name] = row?.Value ?? assert.fail(name);
    assert.equal(whyRefused(name, options[name]), undefined);
  }
  await validateOptions((await testPrograms()).mysqld, options);
});
