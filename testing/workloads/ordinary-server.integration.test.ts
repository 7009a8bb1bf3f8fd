import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../drills/harness/cli.ts';
import type { SqlSession } from '../../drills/harness/sql.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { set, TestStack } from '../harness/test-stack.ts';

/* A stack with the settings, functions and schemas that a migrated application brings along. */

const OPTIONS = set(
  'databases=[shop]',
  ...[
    'default_time_zone=Europe/Berlin',
    'init_connect=SET NAMES latin1, @greeted = 1',
    'block_encryption_mode=aes-256-cbc',
    'default_week_format=3',
    'max_connections=151',
    'sql_mode=ANSI',
    'character_set_server=latin1',
    'collation_server=latin1_swedish_ci',
    'transaction_isolation=READ-COMMITTED',
    'explicit_defaults_for_timestamp=OFF',
    'sql_require_primary_key=ON',
  ].map((option) => `mysql.config.${option}`),
);

const MD5 = '0cc175b9c0f1b6a831c399e269772661';
const SHA = '86f7e437faa5a7fce15d1ddcb9eaeaea377667b8';
const FACTS = "SELECT FROM_UNIXTIME(1719835200), MD5('a'), SHA('a'), m, s FROM shop.hashes";
const EXPECTED = `2024-07-01 14:00:00 ${MD5} ${SHA} ${MD5} ${SHA}`;
const SESSION = `SELECT @@time_zone, @@character_set_client, @greeted, @@block_encryption_mode,
  WEEK('2021-01-01'), 'a' || 'b', @@innodb_strict_mode`;

const WIDE = Array.from({ length: 210 }, (_, index) => `c${index} VARCHAR(10)`).join();

/** Statements that depend on a variable of their session. */
const LENIENT = [
  'SET innodb_strict_mode = OFF, sql_require_primary_key = OFF',
  `CREATE TABLE wide (${WIDE})`,
  'ALTER TABLE wide ADD more VARCHAR(10), FORCE',
  "INSERT INTO wide (c1) VALUES ('a')",
  'CREATE TABLE fixed (id INT) ROW_FORMAT = FIXED KEY_BLOCK_SIZE = 3',
  'SET restrict_fk_on_non_standard_key = OFF',
  'CREATE TABLE parent (a INT, b INT, KEY (a, b))',
  'CREATE TABLE child (a INT, FOREIGN KEY (a) REFERENCES parent (a))',
  "SET foreign_key_checks = OFF, sql_mode = '', explicit_defaults_for_timestamp = ON",
  'CREATE TABLE orphan (a INT, at TIMESTAMP, day DATE DEFAULT 0, FOREIGN KEY (a) REFERENCES gone (a))',
  'INSERT INTO orphan (a) VALUES (1)',
  'SET old_alter_table = ON, default_collation_for_utf8mb4 = utf8mb4_general_ci',
  'ALTER TABLE orphan ADD note TEXT CHARACTER SET utf8mb4',
  'SET sql_generate_invisible_primary_key = ON',
  'CREATE TABLE hidden (a INT)',
];
const TABLES = ['wide', 'fixed', 'parent', 'child', 'orphan', 'hidden'];

async function assertReplicated(stack: TestStack, database: string): Promise<void> {
  using root = await stack.connect();
  await root.query(`CREATE DATABASE ${database} CHARACTER SET utf8mb4`);
  await root.query(`USE ${database}`);
  await assert.rejects(root.query(`CREATE TABLE wide (id SERIAL PRIMARY KEY, ${WIDE})`), {
    errno: 1118,
  });
  for (const sql of LENIENT) await root.query(sql);
  for (const sql of TABLES.map((table) => `SHOW CREATE TABLE ${database}.${table}`))
    await stack.assertEverywhere(sql, await stack.query(sql));
  const { operator } = await stack.healthy();
  assert.doesNotMatch(JSON.stringify(operator?.events), /Row size|errant/i);
}

const logIn = async (stack: TestStack): Promise<SqlSession> =>
  stack.logIn({ ...(await stack.loginOf('shop')), rowsAsArray: true, dateStrings: true });

async function assertUsable(stack: TestStack, app: SqlSession): Promise<void> {
  const row = async (sql: string) => ((await app.query(sql))[0] as unknown[][]).flat().join(' ');
  assert.equal(await row(FACTS), EXPECTED);
  assert.equal(await row(SESSION), 'Europe/Berlin latin1 1 aes-256-cbc 53 ab 1');
  await app.query("INSERT INTO visit (hash) VALUES (MD5('a'))");
  await stack.assertEverywhere(FACTS, [EXPECTED]);
}

test(
  'untidy settings, MD5() and lenient DDL survive every recovery',
  { timeout: 400_000 },
  async (t) => {
    const env = { BACKUP_REPOSITORY: temporaryDirectory('holdfast-repository-') };
    const stack = await TestStack.create({ env });
    t.after(stack.discard);
    await stack.start(...OPTIONS);
    await stack.until('a verified backup', ({ backup }) => typeof backup?.provenAt === 'string');
    const app = await logIn(stack);
    await app.query("CREATE VIEW hashes AS SELECT MD5('a') AS m, SHA1('a') AS s");
    await app.query(
      'CREATE TABLE visit (id SERIAL PRIMARY KEY, hash CHAR(32), at DATETIME DEFAULT NOW())',
    );

    await t.test('a new installation', async () => {
      await assertUsable(stack, app);
      const body = JSON.stringify({ address: 'Straße 🙂' });
      const headers = { 'content-type': 'application/json' };
      const response = await fetch(`${stack.url}/api/property`, { method: 'POST', headers, body });
      assert.equal(response.status, 201, await response.text());
      await stack.assertEverywhere(
        "SELECT address FROM holdfast.property WHERE address LIKE 'Stra%'",
        ['Straße 🙂'],
      );
      await assertReplicated(stack, 'at_first');
    });

    await t.test('an import', async () => {
      const file = join(temporaryDirectory('holdfast-dump-'), 'dump.sql');
      writeFileSync(
        file,
        `CREATE DATABASE blog; USE blog; CREATE TABLE größe (name CHAR(1) PRIMARY KEY);
      INSERT INTO größe VALUES ('a'); CREATE VIEW hashes AS SELECT MD5(name) AS m FROM größe;`,
      );
      await stack.output('import', file);
      await stack.assertEverywhere('TABLE blog.hashes', [MD5]);
    });

    await t.test('a switchover', async () => {
      await stack.output('switchover');
      await assertUsable(stack, app);
      await assertReplicated(stack, 'switched');
    });

    await t.test('a failover during a transaction, and a restart', async () => {
      const old = await stack.primary();
      await app.query('BEGIN');
      await app.query("INSERT INTO visit (hash) VALUES (MD5('b'))");
      stack.signal(old, 'SIGKILL');
      await app.query('COMMIT');
      await stack.healthy();
      await assertUsable(stack, app);
      await assertReplicated(stack, 'failed_over');
    });

    await t.test('a wiped member, and a re-seed', async () => {
      const name = (await stack.primary()) === 'mysql-2' ? 'mysql-1' : 'mysql-2';
      const { pid } = await stack.processNamed(name);
      stack.signal(name, 'SIGSTOP');
      rmSync(join(stack.dataDir, name, 'data'), { recursive: true });
      stack.signal(name, 'SIGKILL');
      await stack.until('the restart', ({ processes }) =>
        processes.every((one) => one.pid !== pid),
      );
      await stack.healthy();
      await assertUsable(stack, app);
      await stack.output('data', 'discard', name, '--yes');
      await stack.until('the re-seed', ({ operator }) =>
        JSON.stringify(operator?.events ?? []).includes(`${name} was re-seeded`),
      );
      await stack.healthy();
      await assertUsable(stack, app);
      await assertReplicated(stack, 'reseeded');
    });

    await t.test('a restore that replays all of this', async () => {
      await stack.stop();
      const copy = await TestStack.create();
      t.after(copy.discard);
      const { code, stderr } = await runCli(
        ['restore', '--of', stack.dataDir, '--data', copy.dataDir],
        env,
      );
      assert.equal(code, 0, stderr);
      await copy.start(...OPTIONS);
      await copy.healthy();
      await copy.assertEverywhere(FACTS, [EXPECTED]);
      await copy.assertEverywhere('SELECT c1 FROM failed_over.wide', ['a']);
    });
  },
);

test('a running stack takes a named time zone, and keeps innodb_strict_mode = OFF', async (t) => {
  const stack = await TestStack.start(
    ...set('databaseOnly=true', 'mysql.config.innodb_strict_mode=OFF'),
  );
  t.after(stack.discard);
  const zone = 'mysql.config.default_time_zone';
  const { stderr } = await stack.run('reload', ...set(`${zone}=Europe/Berln`));
  assert.match(stderr, /unknown time zone.*Europe\/Berlin/);
  // As after an interrupted mysql_tzinfo_to_sql.
  await stack.query('TRUNCATE mysql.time_zone');
  await stack.output('reload', ...set(`${zone}=Europe/Berlin`));
  await stack.assertEverywhere('SELECT FROM_UNIXTIME(1719835200), @@innodb_strict_mode', [
    '2024-07-01 14:00:00 0',
  ]);
});
