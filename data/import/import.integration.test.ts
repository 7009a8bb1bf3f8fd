import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test, before } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { Connection } from 'mysql2/promise';
import { USERS } from '../../common/names.ts';
import type { RunningCli } from '../../drills/harness/cli.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { ask } from '../../service/testing/http.ts';
import { lazy } from '../../testing/fixtures/lazy.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { writeLargeDump } from './testing/large-dump.ts';
import { dumpShop, mysqldump } from './testing/source.ts';

const LIMIT = { timeout: 400_000 };
const directory = temporaryDirectory('holdfast-import-');
const at = (name: string): string => join(directory, name);

const PROGRAMS = ['--routines', '--events'];
const DUMPS = {
  all: [
    '--all-databases',
    ...PROGRAMS,
    '--single-transaction',
    '--source-data',
    '--add-drop-database',
    '--flush-privileges',
  ],
  replica: [
    '--databases',
    'shop',
    'crm',
    ...PROGRAMS,
    '--hex-blob',
    '--skip-extended-insert',
    '--dump-replica',
    '--apply-replica-statements',
    '--set-gtid-purged=COMMENTED',
  ],
  compact: ['shop', ...PROGRAMS, '--compact', '--set-gtid-purged=OFF'],
  latin1: ['shop', ...PROGRAMS, '--default-character-set=latin1', '--set-gtid-purged=ON'],
  schema: ['shop', ...PROGRAMS, '--no-data'],
  rows: ['shop', '--no-create-info', '--skip-triggers'],
};

const stack = await TestStack.create();
before(
  () => Promise.all([stack.start(), dumpShop(directory, DUMPS), writeLargeDump(at('large'), 10)]),
  LIMIT,
);
after(stack.kill, LIMIT);

function fileWith(content: string | Buffer): string {
  writeFileSync(at('written'), content);
  return at('written');
}

async function imported(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await stack.run('import', ...args);
  assert.deepEqual([code, stderr], [0, ''], stdout);
  assert.doesNotMatch(stdout, /Cleanup failed/);
  return stdout;
}

async function refused(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await stack.run('import', ...args);
  assert.equal(code, 1, stdout);
  assert.match(stderr, /Nothing was imported/);
  return stderr;
}

const LEFTOVERS = `SELECT schema_name FROM information_schema.schemata
  WHERE schema_name LIKE 'holdfast_import%' UNION SELECT user FROM mysql.user
  WHERE user LIKE 'holdfast_import%' OR user LIKE 'holdfast_definer%' AND account_locked = 'N'`;
const ACCOUNTS = "SELECT user FROM mysql.user WHERE user NOT LIKE '%definer%' ORDER BY 1";

const primaryKeys = (database: string): string => `SELECT table_name, engine,
    IFNULL(GROUP_CONCAT(IF(index_name = 'PRIMARY', column_name, NULL) ORDER BY seq_in_index), 'none')
  FROM information_schema.tables
    LEFT JOIN information_schema.statistics USING (table_schema, table_name)
  WHERE table_schema = '${database}' AND table_type = 'BASE TABLE' GROUP BY 1, 2 ORDER BY 1`;

/**
 * Asserts that `database` has the contents of the sample dump shop.sql.
 * @param fired the rows that the dump's trigger is expected to have inserted during the import
 */
async function assertShop(database: string, fired: readonly string[] = []): Promise<void> {
  await stack.assertEverywhere(
    `SELECT id, name, note, HEX(photo), born, seen, size + 0, flags + 0,
    extra ->> '$.a', ST_ASTEXT(place), initial FROM ${database}.customer`,
    [
      '0 Zoë a;\nb\r\n-- c /* d \\ 00275C22FFFE0D0A1A3B5C 0000-00-00 2020-01-02 03:04:05 0 39 é" ' +
        'POINT(1 2) Z',
      "2 O'Neil ? \\! true\nDELIMITER //    2    O",
    ],
  );
  assert.deepEqual(await stack.query(primaryKeys(database)), [
    'bill InnoDB id',
    'café `x InnoDB id',
    'customer InnoDB id',
    'line InnoDB bill,n',
    'shop InnoDB none',
    'ticket InnoDB none',
    'visit InnoDB none',
    'yearly InnoDB none',
  ]);
  assert.deepEqual(await stack.query(`SELECT * FROM ${database}.big`), ['2 40.00 1']);
  assert.equal((await stack.query(`CALL ${database}.path()`))[0], 'C:\\');
  await stack.query(`INSERT INTO ${database}.bill VALUES (3, 2, 1)`);
  await assert.rejects(stack.query(`INSERT INTO ${database}.bill VALUES (4, 99, 1)`), {
    errno: 1452,
  });
  assert.deepEqual(await stack.query(`SELECT * FROM ${database}.visit`), [
    ...fired,
    'a',
    'a',
    'billed;',
  ]);
  assert.deepEqual(
    await stack.query(`SELECT event_name, status FROM information_schema.events
    WHERE event_schema = '${database}'`),
    ['nightly ENABLED'],
  );
}

const importAll = lazy(() => imported(fileWith(gzipSync(readFileSync(at('all'))))));

test('imports a database, and then replaces it', LIMIT, async (t) => {
  await t.test(
    'imports a mysqldump --all-databases file, but skips the MySQL accounts in it',
    LIMIT,
    async () => {
      const untouched = await stack.query(ACCOUNTS);
      const output = await importAll();
      assert.match(output, /^Skipped SET: .*gtid_purged/m);
      assert.match(output, /^Skipped system databases, including the accounts in them: mysql$/m);
      assert.match(output, /^Converted from MyISAM to InnoDB: shop.line, shop.visit$/m);
      assert.match(
        output,
        /^No primary key in the dump: shop.shop, shop.ticket, shop.visit, shop.yearly$/m,
      );
      assert.match(output, /^Imported 9 tables, 3 views, .* into crm, shop: 16 rows in /m);
      await assertShop('shop');
      await stack.assertEverywhere(ACCOUNTS, untouched);
      await stack.assertEverywhere(LEFTOVERS, []);
      const { stdout } = await stack.run('mysql', '-N', '-e', 'SELECT COUNT(*) FROM crm.names');
      assert.equal(stdout, '1\n');
    },
  );

  await t.test(
    'an import needs --replace to overwrite a table that contains rows',
    LIMIT,
    async () => {
      await stack.query('CREATE TABLE shop.mine (id INT PRIMARY KEY)');
      assert.match(
        await refused(at('replica')),
        /would overwrite: table shop.bill, .* Add --replace/,
      );
      assert.match(await refused(at('latin1'), '--replace'), /crm.contact has a foreign key to it/);
      assert.deepEqual(await stack.query('SELECT COUNT(*) FROM shop.bill'), ['3']);
      await imported(at('replica'), '--replace');
      await stack.query('DROP TABLE shop.mine');
      await assertShop('shop');
      await assert.rejects(stack.query('INSERT INTO crm.contact VALUES (99)'), { errno: 1452 });
    },
  );
});

for (const names of [['compact'], ['latin1'], ['schema', 'rows']]) {
  test(
    `imports the dump variant ${names.join(', then ')} under another database name with --database`,
    LIMIT,
    async () => {
      for (const name of names) await imported(at(name), '--database', `of_${names[0]}`);
      await assertShop(`of_${names[0]}`, names.includes('rows') ? ['billed;', 'billed;'] : []);
    },
  );
}

const importBlog = lazy(async () => {
  const text = readFileSync(join(import.meta.dirname, 'testing/phpmyadmin.sql'), 'utf8');
  await imported(fileWith(`\ufeff${text.replaceAll('\n', '\r\n')}`));
});

test("imports phpMyAdmin's dump, saved with a BOM and CRLF", LIMIT, async () => {
  await importBlog();
  await stack.assertEverywhere(primaryKeys('blog'), [
    'author InnoDB id',
    'hit InnoDB none',
    'post InnoDB id',
    'tag InnoDB none',
  ]);
  await stack.query("INSERT INTO blog.author (name) VALUES ('new')");
  assert.deepEqual(await stack.query('SELECT id FROM blog.author'), ['0', '5', '9']);
  assert.deepEqual(await stack.query('SELECT * FROM blog.bylines'), ["Zoë\r\nO'Neil"]);
  await assert.rejects(stack.query('INSERT INTO blog.post VALUES (2, 99)'), { errno: 1452 });
});

test('imports a view and a trigger on tables that are not in the dump', LIMIT, async () => {
  await importAll();
  await importBlog();
  await imported(
    fileWith(`USE shop;
    CREATE VIEW both_ AS SELECT gross(bill.total), name FROM bill JOIN big USING (id), blog.bylines;
    CREATE TRIGGER tagged AFTER INSERT ON ticket FOR EACH ROW INSERT INTO blog.tag VALUES ('t');`),
  );
  await stack.query('INSERT INTO shop.ticket VALUES (8)');
  assert.deepEqual(await stack.query('SELECT * FROM blog.tag, shop.both_'), [
    "t 40.00 Zoë\r\nO'Neil",
  ]);
});

test(
  'imports a 20 MB row, and a foreign key that references a non-unique index, as MySQL 8.0 allows',
  LIMIT,
  async () => {
    await imported(
      fileWith(`USE wide;
    CREATE TABLE t (id INT PRIMARY KEY, k INT, b LONGBLOB, KEY (k));
    CREATE TABLE u (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (k));
    INSERT INTO t VALUES (1, 1, _binary '${'é'.repeat(10_000_000)}');`),
    );
    await stack.assertEverywhere('SELECT LENGTH(b) FROM wide.t', ['20000000']);
  },
);

test(
  'an import fails and leaves no databases or accounts if MySQL rejects a statement or would alter a value from the dump',
  LIMIT,
  async () => {
    const start =
      'USE bad; CREATE TABLE t (id INT PRIMARY KEY, s TEXT); INSERT INTO t VALUES (1, 0);\n';
    for (const [rest, message] of [
      [
        "INSERT INTO t VALUES (2, 'Zo\xeb');",
        /^Line 2: .* encoding is not the one that it declares/,
      ],
      [
        'INSERT INTO t SELECT 2, user FROM mysql.user LIMIT 1;',
        /^Line 2: .* SELECT command denied/,
      ],
      ['CREATE VIEW v AS SELECT missing FROM t;', /^Line 2: creating the view bad.v .* 'missing'/],
      ['CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO nonsense;', /^Line 2: creating the event bad.e/],
    ] as const)
      assert.match(await refused(fileWith(Buffer.from(start + rest, 'latin1'))), message);
    await stack.assertEverywhere(
      `${LEFTOVERS} UNION SELECT schema_name
    FROM information_schema.schemata WHERE schema_name = 'bad'`,
      [],
    );
  },
);

test(
  "an imported procedure with DEFINER = root does not run with root's privileges",
  LIMIT,
  async () => {
    await imported(
      fileWith(`USE plain;
    CREATE DEFINER = root@localhost PROCEDURE p() DELETE FROM holdfast_operator.epoch;`),
    );
    await assert.rejects(stack.query('CALL plain.p()'), { errno: 1142 });
  },
);

test("imports a dump of the API's own database while the API is running", LIMIT, async () => {
  const post = async (address: string): Promise<number> =>
    (await ask(stack.url, '/api/property', { method: 'POST', body: { address } })).status;
  assert.equal(await post('dumped'), 201);
  const file = await mysqldump(
    at('own'),
    [
      `--socket=${stack.socketOf(await stack.primary())}`,
      '--single-transaction',
      ...PROGRAMS,
      '--databases',
      'holdfast',
      'holdfast_operator',
    ],
    stack.passwords.root,
  );
  assert.equal((await stack.run('switchover')).code, 0);
  const [epoch] = await stack.query('SELECT epoch FROM holdfast_operator.epoch');
  // Empty the tables, as in a new installation.
  for (const table of ['property', 'idempotency_key'])
    await stack.query(`TRUNCATE holdfast.${table}`);
  assert.match(await imported(file), /^Skipped system databases.*: holdfast_operator$/m);
  assert.equal(await post('new'), 201);
  await stack.assertEverywhere('SELECT address FROM holdfast.property ORDER BY id', [
    'dumped',
    'new',
  ]);
  await stack.assertEverywhere(`SELECT epoch >= ${epoch} FROM holdfast_operator.epoch`, ['1']);
});

/**
 * Starts importing the dump `large`, and blocks the import midway by locking a table that the
 * import needs.
 */
async function heldImport(args: readonly string[], lock: (held: Connection) => Promise<unknown>) {
  const primary = await stack.primary();
  const held = await stack.connect(primary);
  const cli: RunningCli = stack.holdfast('import', at('large'), ...args);
  await waitFor('the lock', () => lock(held).then(() => true), 120_000);
  const waiting = `SELECT 1 FROM performance_schema.processlist
    WHERE user REGEXP '^holdfast_(import|definer)' AND state LIKE '%metadata lock'`;
  const isWaiting = async () => (await stack.query(waiting, primary)).length > 0;
  await waitFor('the import to wait', isWaiting, 120_000, 100);
  return { cli, primary, held };
}

async function lockStagedTable(held: Connection): Promise<void> {
  const [rows] = await held.query("SHOW DATABASES LIKE 'holdfast_import%new_0'");
  await held.query(`LOCK TABLES ${(rows as string[][]).join()}.item READ`);
}

const importLarge = lazy(() => imported(at('large')));
const ITEMS = 'SELECT COUNT(*), SUM(id) FROM large.item';

test(
  "a killed import leaves no visible table, and the next import removes the killed import's leftovers",
  LIMIT,
  async () => {
    const { cli, held } = await heldImport([], lockStagedTable);
    assert.match(await refused(fileWith('CREATE DATABASE second;')), /^Another import is running/);
    cli.child.kill('SIGKILL');
    held.destroy();
    assert.deepEqual(await stack.query("SHOW DATABASES LIKE 'large'"), []);
    await importLarge();
    await stack.assertEverywhere(ITEMS, ['10000 50005000']);
    await stack.assertEverywhere(LEFTOVERS, []);
  },
);

test(
  'an import restarts and completes if the primary is killed while rows are being loaded',
  LIMIT,
  async () => {
    await importLarge();
    await stack.query('DELETE FROM large.item WHERE id = 1');
    const { cli, primary } = await heldImport(['--replace'], lockStagedTable);
    stack.signal(primary, 'SIGKILL');
    const { code, stdout, stderr } = await cli.ended;
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(stdout, /^Restarting: /m);
    await stack.assertEverywhere(ITEMS, ['10000 50005000']);
  },
);

const readItems = async (held: Connection): Promise<unknown> =>
  await held.query('BEGIN').then(() => held.query('SELECT 1 FROM large.item LIMIT 1'));

test(
  'does not overwrite a row that is inserted into an empty table during the import',
  LIMIT,
  async () => {
    await importLarge();
    await stack.query('TRUNCATE large.item');
    const { cli, held } = await heldImport([], async (connection) => {
      await connection.query('BEGIN');
      await connection.query("INSERT INTO large.item VALUES (-7, 0, '')");
    });
    await held.query('COMMIT');
    held.destroy();
    assert.match((await cli.ended).stderr, /^The dump would overwrite: table large.item/);
    await stack.assertEverywhere(ITEMS, ['1 -7']);
  },
);

test(
  "if the primary freezes during an import's final RENAME TABLE, the import completes without loading the dump again",
  LIMIT,
  async () => {
    await importLarge();
    const { cli, primary, held } = await heldImport(['--replace'], readItems);
    stack.signal(primary, 'SIGSTOP');
    const { code, stdout, stderr } = await cli.ended;
    stack.signal(primary, 'SIGCONT');
    held.destroy();
    assert.deepEqual([code, stderr], [0, '']);
    assert.doesNotMatch(stdout, /^Restarting: /m);
    await stack.assertEverywhere(ITEMS, ['10000 50005000']);
    await stack.assertEverywhere(LEFTOVERS, []);
  },
);

test('holdfast mysql connects even when max_connections is reached', LIMIT, async () => {
  const port = stack.config.basePort + Number((await stack.primary()).slice(-1));
  const login = { user: USERS.migration, password: stack.passwords.migration };
  const options = { host: '127.0.0.1', port, ...login, allowPublicKeyRetrieval: true };
  using idle = new DisposableStack();
  const exhaust = async (): Promise<void> => {
    for (let count = 0; count < 2000; count += 1) idle.use(await connectSql(options));
  };
  await assert.rejects(exhaust, { errno: 1040 });
  const cli = stack.holdfast('mysql', '-N', '-e', 'SELECT 1');
  const { code, stdout } = await cli.ended;
  assert.deepEqual([code, stdout], [0, '1\n']);
});

test('holdfast mysql connects to the primary as root', LIMIT, async () => {
  for (const user of [[], ['-u', 'root']]) {
    const cli = stack.holdfast('mysql', ...user, '-N', '-e', 'SELECT CURRENT_USER(), @@read_only');
    assert.deepEqual(await cli.ended, { code: 0, stdout: 'root@localhost\t0\n', stderr: '' });
  }
});
