import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { type ConnectionOptions, createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectSql } from '../../drills/harness/sql.ts';
import { localDatabases } from '../../platform/local/databases/adapter.ts';
import { ensureDatabase } from '../../platform/maintenance/databases/create.ts';
import { onPrimary, type Query } from '../../platform/maintenance/databases/primary.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import { mysqldump, startSource } from './testing/source.ts';

/*
 * Checks that importing a file gives the same result as loading it into a stock MySQL server with
 * the mysql client.
 */

const LIMIT = { timeout: 300_000 };
const directory = temporaryDirectory('holdfast-client-');
const stock = await startSource();
after(stock[Symbol.asyncDispose]);
const stack = await TestStack.start('--set', 'databaseOnly=true');
after(stack.kill);

const style = (name: string): string =>
  readFileSync(join(import.meta.dirname, `testing/styles/${name}.sql`), 'utf8');

function fileWith(script: string): string {
  writeFileSync(join(directory, 'script.sql'), script);
  return join(directory, 'script.sql');
}

const holdfast = stack.output;

const accountFor = (database: string, ...options: readonly string[]): Promise<string> =>
  holdfast(
    'database',
    'create',
    database,
    '--user',
    `${database}_app`,
    '--for',
    'mysql2',
    ...options,
  );

async function loadBoth(script: string, ...options: readonly string[]): Promise<void> {
  await stock.client(script, '--default-character-set=utf8mb4');
  await holdfast('import', fileWith(script), ...options);
}

const OBJECTS = [
  "SELECT 'TABLE' AS type, table_name AS name FROM information_schema.tables WHERE table_schema",
  'SELECT routine_type AS type, routine_name AS name FROM information_schema.routines WHERE routine_schema',
  "SELECT 'TRIGGER' AS type, trigger_name AS name, action_order FROM information_schema.triggers WHERE trigger_schema",
  "SELECT 'EVENT' AS type, event_name AS name FROM information_schema.events WHERE event_schema",
  "SELECT 'DATABASE' AS type, schema_name AS name FROM information_schema.schemata WHERE schema_name",
];

/**
 * Returns all definitions and rows of the current database, for comparison between servers. The
 * session's own account is masked in DEFINER clauses, because each server is accessed with a
 * different account.
 */
async function contents(login: ConnectionOptions, user: string): Promise<readonly string[]> {
  using connection = await connectSql({ ...login, dateStrings: true });
  const select = async (sql: string) => (await connection.query<RowDataPacket[]>(sql))[0];
  const all: unknown[] = [];
  const lists = OBJECTS.map((list) => select(`${list} = DATABASE() ORDER BY 1, 2`));
  for (const object of (await Promise.all(lists)).flat()) {
    const name = connection.escapeId(String(object['name']));
    const [shown] = await select(`SHOW CREATE ${String(object['type'])} ${name}`);
    all.push({ ...object, ...shown, Created: undefined, character_set_client: undefined });
    if (object['type'] === 'TABLE') all.push(await select(`SELECT * FROM ${name}`));
  }
  return all.map((one) =>
    JSON.stringify(one).replace(new RegExp(`DEFINER=\\W+${user}\\W+@\\S+`), 'DEFINER=me'),
  );
}

async function assertEqual(database: string, uri: string): Promise<void> {
  const expected = await contents({ socketPath: stock.socketPath, user: 'root', database }, 'root');
  assert.ok(expected.length > 3);
  assert.deepEqual(await contents({ uri }, `${database}_app`), expected);
}

test(
  "an SQL script that is imported before the application's account exists gives the same result as with the mysql client",
  LIMIT,
  async () => {
    await loadBoth(style('seed'));
    const uri = await accountFor('seed');
    await assertEqual('seed', uri);
    const changes =
      "SET NAMES utf8mb4; ALTER VIEW teams AS SELECT 1; INSERT INTO player VALUES (99, 2, 'new'); DROP TRIGGER a; DROP FUNCTION path; DROP EVENT tidy";
    const connection = await createConnection(uri);
    for (const sql of changes.split(';')) await connection.query(sql);
    await connection.end();
    await stock.client(changes, 'seed');
    await assertEqual('seed', uri);
  },
);

test(
  'imports a HeidiSQL export into a database whose application account was created before the import',
  LIMIT,
  async () => {
    const uri = await accountFor('heidisql');
    await stock.client('CREATE DATABASE heidisql');
    await loadBoth(style('heidisql').replaceAll('\n', '\r\n'));
    await assertEqual('heidisql', uri);
  },
);

test(
  'a trigger imported from a MySQL Workbench export fires for the rows of a second import',
  LIMIT,
  async () => {
    await loadBoth(style('workbench'));
    await loadBoth(style('workbench-rows'));
    await assertEqual('workbench', await accountFor('workbench'));
    await stack.assertEverywhere('SELECT words FROM workbench.book_text', ['Onetop', 'Twotop']);
  },
);

for (const name of ['adminer', 'dbeaver', 'navicat']) {
  slowTest(
    `imports an export from ${name}, then replaces it with a mysqldump of the same database`,
    LIMIT,
    async () => {
      await loadBoth(style(name));
      const uri = await accountFor(name);
      await assertEqual(name, uri);
      const options = [
        `--socket=${stock.socketPath}`,
        '-RE',
        '--hex-blob',
        '--set-gtid-purged=OFF',
        '-B',
        name,
      ];
      await loadBoth(
        readFileSync(await mysqldump(join(directory, 'dump'), options), 'utf8'),
        '--replace',
      );
      await assertEqual(name, uri);
    },
  );
}

slowTest(
  'importing a phpMyAdmin export gives the same result as loading it with the mysql client',
  LIMIT,
  async () => {
    const dump = style('../phpmyadmin').replaceAll('cpanel', 'root').replace('MyISAM', 'InnoDB');
    await loadBoth(`CREATE DATABASE blog; USE blog;\n${dump}`);
    await assertEqual('blog', await accountFor('blog'));
  },
);

slowTest(
  'an import rejects an SQL script, and changes no data, if the result would differ from running the script with the mysql client',
  LIMIT,
  async () => {
    await loadBoth(`CREATE DATABASE live; USE live; CREATE TABLE t (id INT PRIMARY KEY);
    INSERT INTO t VALUES (1); CREATE VIEW v AS SELECT * FROM t;`);
    const table = 'CREATE TABLE u (id INT PRIMARY KEY);';
    for (const [script, message, ...options] of [
      ['INSERT INTO t VALUES (2);', /--replace would erase those rows/],
      ['ALTER TABLE t ADD n INT;', /builds on the existing rows/, '--replace'],
      ['CREATE TABLE IF NOT EXISTS t (id INT);', /builds on the existing rows/, '--replace'],
      [
        'DELETE FROM t WHERE id = 2; INSERT INTO t VALUES (2);',
        /builds on the existing rows/,
        '--replace',
      ],
      [
        `${table} INSERT INTO u SELECT * FROM t; TRUNCATE t;`,
        /builds on the existing rows/,
        '--replace',
      ],
      [`${table} UPDATE live.t SET id = 5;`, /changes only the tables/],
      [
        `${table} CREATE TRIGGER g AFTER INSERT ON u FOR EACH ROW DELETE FROM t; INSERT INTO u VALUES (1);`,
        /changes only the tables/,
      ],
      [`${table} DROP VIEW v;`, /drops the view live.v/],
      ['CREATE PROCEDURE p() CREATE TABLE w (id INT); CALL p();', /no DDL/],
      [`${table} CREATE VIEW w AS SELECT * FROM u; ALTER TABLE u ADD n INT;`, /selects \*/],
      [`${table} INSERT INTO u VALUES (ROW_COUNT());`, /scratch MySQL server/],
      [
        'CREATE TABLE u (id INT, FOREIGN KEY (id) REFERENCES t (id)); INSERT INTO u VALUES (9);',
        /violates the foreign key/,
      ],
      [
        `${table} INSERT INTO u VALUES (9); ALTER TABLE u ADD FOREIGN KEY (id) REFERENCES t (id);`,
        /violates the foreign key/,
      ],
    ] as const) {
      const { stderr } = await stack.run('import', fileWith(`USE live; ${script}`), ...options);
      assert.match(stderr, message, script);
    }
    await assertEqual('live', await accountFor('live'));
  },
);

slowTest(
  "an imported view that reads a second database keeps a locked account as its definer until the application's account can access both databases",
  LIMIT,
  async () => {
    await loadBoth(`CREATE DATABASE one; CREATE DATABASE two; USE one;
    CREATE TABLE t (id INT); INSERT INTO t VALUES (1);
    CREATE TABLE two.t (id INT); INSERT INTO two.t SELECT id + 1 FROM t;
    CREATE VIEW two.v AS SELECT * FROM one.t;`);
    const { stderr } = await stack.run('database', 'create', 'two', '--user', 'two_app');
    assert.match(stderr, /view two.v keeps its locked definer: it uses one/);
    assert.deepEqual(await stack.query('SELECT * FROM two.v'), ['1']);
    await assertEqual('two', await accountFor('two', '--also', 'one'));
  },
);

slowTest(
  'an imported trigger survives a failover while it is being dropped and recreated with a new definer',
  LIMIT,
  async () => {
    await loadBoth(style('seed').replaceAll('seed', 'torn'));
    const victim = await stack.primary();
    let attempts = 0;
    await onPrimary(localDatabases(stack.dataDir), 'Creating', (primary) => {
      attempts += 1;
      const query: Query = async <Row>(sql: string, values?: readonly string[]) => {
        const rows = await primary.query<Row>(sql, values);
        if (attempts === 1 && sql === 'DROP TRIGGER `b`') stack.signal(victim, 'SIGKILL');
        return rows;
      };
      return ensureDatabase(
        { ...primary, query },
        { database: 'torn', user: 'torn_app', isDeclared: true },
        'secret',
      );
    });
    assert.equal(attempts, 2);
    await assertEqual('torn', await accountFor('torn'));
  },
);

test(
  'an import with --replace reports a trigger that was dropped with its table and is not in the dump',
  LIMIT,
  async () => {
    const table =
      'CREATE DATABASE IF NOT EXISTS lost; USE lost; DROP TABLE IF EXISTS t; CREATE TABLE t (id INT);';
    await holdfast(
      'import',
      fileWith(`${table} CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW DO 1;`),
    );
    const { stdout, stderr } = await stack.run('import', fileWith(table), '--replace');
    assert.match(
      stdout + stderr,
      /Dropped with their tables, and not in the file: trigger lost\.g/,
    );
  },
);
