import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../../common/paths.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { hasEnded, untilPrinted } from '../../drills/harness/cli.ts';
import { connectAsRoot } from '../../drills/harness/stack.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { slowTest } from '../../testing/tiers.ts';
import { startInstallation } from './testing/installation.ts';

const LIMIT = { timeout: 900_000 };
const { stack, app, login, gtidOf, end } = await startInstallation();
after(end);

await app.query(`CREATE TABLE customer (id INT PRIMARY KEY AUTO_INCREMENT, name TEXT, score FLOAT,
    CONSTRAINT named CHECK (name <> ''));
  CREATE TABLE sale (id INT PRIMARY KEY, customer INT, FOREIGN KEY (customer) REFERENCES customer (id) ON DELETE CASCADE);
  CREATE TABLE visit (id INT PRIMARY KEY);
  INSERT INTO customer VALUES (1, 'Zoë', 16777215), (2, 'it''s', 0.1), (3, 'c', NULL);
  INSERT INTO sale VALUES (1, 1), (2, 2)`);
await app.query('CREATE TRIGGER b_first BEFORE INSERT ON customer FOR EACH ROW SET NEW.score = 1');
await app.query(
  'CREATE TRIGGER a_second BEFORE INSERT ON customer FOR EACH ROW SET NEW.score = NEW.score * 5',
);

const TRIGGERS = `SELECT trigger_name, event_object_table, action_order, definer
  FROM information_schema.triggers WHERE trigger_schema = 'shop' ORDER BY 3`;
const stateOfCustomer = async () => [
  ...(await stack.query('SHOW CREATE TABLE shop.customer')),
  ...(await stack.query('CHECKSUM TABLE shop.customer')),
  ...(await stack.query(TRIGGERS)),
];
const original = await stateOfCustomer();
const DROP = 'SET foreign_key_checks = 0; DROP TABLE customer; SET foreign_key_checks = 1';
await app.query(DROP);
const mistake = await gtidOf('DROP TABLE `customer`');
const RESTORE = ['restore', 'table', 'shop.customer', '--before', mistake];

const leftovers = async () => [
  ...(await stack.query("SHOW DATABASES LIKE 'holdfast\\_import%'")),
  ...(await stack.query("SHOW TABLES FROM shop LIKE 'holdfast%'")),
  ...(await stack.query("SELECT user FROM mysql.user WHERE user REGEXP 'import|definer'")),
  ...readdirSync(join(stack.dataDir, 'backup')).filter((name) => /^r\d+$/.test(name)),
];

test('a dropped parent table returns under load, and later writes stay', async () => {
  const writer = await stack.logIn(login);
  const load = { isOver: false, count: 0 };
  const writing = (async () => {
    for (; !load.isOver; await sleep(50))
      await writer.query('INSERT INTO visit VALUES (?); SELECT COUNT(*) FROM sale', [++load.count]);
  })();
  const output = await stack.output(...RESTORE).finally(() => (load.isOver = true));
  await writing;
  assert.match(output, /^Restored 1 table, 2 triggers into shop: 3 rows/m);
  assert.deepEqual(await stateOfCustomer(), original);
  assert.deepEqual(await leftovers(), []);

  await assert.rejects(app.query('INSERT INTO sale VALUES (3, 99)'), { errno: 1452 });
  await app.query("INSERT INTO customer (name) VALUES ('new'); DELETE FROM customer WHERE id = 2");
  await stack.assertEverywhere('SELECT id, score FROM shop.customer WHERE id > 3', ['4 5']);
  await stack.assertEverywhere('SELECT id FROM shop.sale', ['1']);
  await stack.assertEverywhere('SELECT COUNT(*) FROM shop.visit', [String(load.count)]);
  assert.match((await stack.run(...RESTORE)).stderr, /shop.customer already exists.* --as/s);
});

test('a misspelled name is refused before the full backup is downloaded', async () => {
  const cli = stack.holdfast('restore', 'table', 'shop.custome', '--at', 'now');
  const { data } = memberDirectory(join(stack.dataDir, 'backup', `r${cli.child.pid}`));
  for (; !hasEnded(cli); await sleep(10)) assert.ok(!existsSync(data), 'the download has begun');
  const { stderr } = await cli.ended;
  assert.match(stderr, /table shop.custome did not exist at that point. Did you mean customer\?/);
});

slowTest(
  'finds a table that a RENAME or a compressed CREATE … SELECT has made',
  LIMIT,
  async () => {
    using root = await stack.connect();
    const compress = async (value: string) => {
      for (const member of ['mysql-0', 'mysql-1', 'mysql-2']) {
        using session = await stack.connect(member);
        await session.query('SET ROLE ALL');
        await session.query(`SET GLOBAL binlog_transaction_compression = ${value}`);
        if (member === (await stack.primary())) continue;
        await session.query('STOP REPLICA SQL_THREAD FOR CHANNEL ""');
        await session.query('START REPLICA SQL_THREAD FOR CHANNEL ""');
      }
    };
    await compress('ON');
    await root.query('CREATE TABLE shop.selected (id INT PRIMARY KEY) SELECT 1 AS id');
    await compress('OFF');
    await app.query(`CREATE TABLE draft (id INT PRIMARY KEY); INSERT INTO draft VALUES (1);
    RENAME TABLE /* ${'long '.repeat(1000)} */ draft TO renamed`);
    await gtidOf('RENAME TABLE');
    for (const name of ['selected', 'renamed'])
      assert.match(
        await stack.output(
          'restore',
          'table',
          `shop.${name}`,
          '--at',
          'now',
          '--as',
          `${name}_old`,
        ),
        /^Restored 1 table into shop: 1 row/m,
      );
    const { stderr } = await stack.run('restore', 'database', 'shoop', '--at', 'now');
    assert.match(stderr, /database shoop did not exist at that point. Did you mean shop\?/);
  },
);

slowTest(
  'a copy has no foreign keys or triggers, and a restored child reports its orphans',
  LIMIT,
  async () => {
    await app.query(
      `${DROP.replace('TABLE', 'TABLE IF EXISTS')}; INSERT IGNORE INTO visit VALUES (0)`,
    );
    await stack.output(...RESTORE);
    await stack.output(...RESTORE, '--as', 'customer_old');
    await stack.output(
      'restore',
      'table',
      'shop.sale',
      '--before',
      mistake,
      '--as',
      'shop.`sale.old`',
    );
    await app.query('DELETE FROM customer WHERE id = 1; DROP TABLE sale');
    assert.deepEqual(await stack.query('SELECT * FROM shop.`sale.old`'), ['1 1', '2 2']);
    assert.deepEqual(await stack.query('SELECT COUNT(*) FROM shop.customer_old'), ['3']);
    assert.deepEqual(await stack.query(TRIGGERS), original.slice(2));
    assert.match(
      await stack.output('restore', 'table', 'shop.sale', '--before', mistake),
      /rows lack their parent rows.*: sale_ibfk_1 of shop.sale$/m,
    );
    const { stderr } = await stack.run('restore', 'table', 'shop.none', '--before', mistake);
    assert.match(stderr, /The table shop.none did not exist at that point/);
    assert.doesNotMatch(
      await stack.output('backup', 'changes', '--from', '2020-01-01T00:00:00Z'),
      /holdfast_/,
    );
  },
);

function filesOf(pid) {
  const directory = join(stack.dataDir, 'backup', `r${pid}`);
  return existsSync(join(directory, 'mysqld.sock')) ? 'mysqld.sock' : '';
}

/** A progress line, the temporary server's socket, and then the statements on the primary. */
const STEPS = [
  /downloading/,
  /^mysqld.sock$/m,
  /^CREATE USER .*holdfast_definer/,
  /^CREATE TABLE/,
  /^CREATE +TRIGGER/,
  /^RENAME TABLE .* TO .*holdfast_import/,
  /^CREATE DEFINER.*b_first/,
  /^CREATE DEFINER.*a_second/,
  /^RENAME TABLE .* TO `shop`.`customer`/,
  /^DROP DATABASE/,
  /^DROP USER/,
];

slowTest(
  'after kill -9 at any step, the table is absent or complete, and a repeat finishes',
  LIMIT,
  async (t) => {
    using root = await connectAsRoot(stack.dataDir, await stack.primary(), {
      rowsAsArray: true,
      multipleStatements: true,
    });
    const running =
      "SELECT info, state FROM information_schema.processlist WHERE user REGEXP '^root|import|definer'";
    const outcomes = new Set();
    for (const step of STEPS) {
      await app.query(DROP.replace('TABLE', 'TABLE IF EXISTS'));
      // Each DDL statement waits for the lock until it was seen. Its commit outlasts the relocking.
      await root.query('SET GLOBAL binlog_group_commit_sync_delay = 100000');
      await root.query('LOCK INSTANCE FOR BACKUP');
      const cli = stack.holdfast(...RESTORE);
      const isReached = async () => {
        const [rows] = await root.query(running);
        const seen = [cli.output() + filesOf(cli.child.pid), ...rows.map(([info]) => info ?? '')];
        if (seen.some((text) => step.test(text)) || hasEnded(cli)) return true;
        if (rows.some(([, state]) => state === 'Waiting for backup lock') === true)
          await root.query('UNLOCK INSTANCE; LOCK INSTANCE FOR BACKUP');
        return false;
      };
      await waitFor(String(step), isReached, 120_000, 10);
      const wasRunning = cli.child.kill('SIGKILL');
      await root.query('UNLOCK INSTANCE');
      assert.ok(wasRunning, `the restore ended before ${step}: ${cli.output()}`);
      await cli.ended;
      await root.query('SET GLOBAL binlog_group_commit_sync_delay = 0');
      await waitFor(
        'the import lock',
        async () => (await stack.query("SELECT IS_FREE_LOCK('holdfast.import')"))[0] === '1',
      );
      await sleep(500);
      const isThere = (await stack.query("SHOW TABLES FROM shop LIKE 'customer'")).length > 0;
      t.diagnostic(`${step}: ${isThere ? 'complete' : 'absent'}`);
      outcomes.add(isThere);
      if (isThere) assert.deepEqual(await stateOfCustomer(), original, String(step));
      const { code, stderr } = await stack.run(...RESTORE);
      if (isThere) assert.match(stderr, /it is complete/);
      else assert.equal(code, 0, stderr);
      assert.deepEqual(await stateOfCustomer(), original, String(step));
      assert.deepEqual(await leftovers(), [], String(step));
    }
    assert.equal(outcomes.size, 2);
  },
);

slowTest(
  'a database with every kind of value and object returns exactly, also as a copy',
  LIMIT,
  async () => {
    using root = await stack.logIn({
      socketPath: stack.socketOf(await stack.primary()),
      user: 'root',
      password: stack.passwords.root,
      multipleStatements: true,
    });
    const everything = readFileSync(join(ROOT, 'data/migrate/copy/testing/everything.sql'), 'utf8');
    await root.query(`SET ROLE ALL; CREATE DATABASE every; USE every;
    CREATE TABLE large (a LONGBLOB); INSERT INTO large VALUES (REPEAT(RANDOM_BYTES(1000), 9000)); ${everything}
      CREATE TABLE gone (a INT); CREATE VIEW invalid AS SELECT a FROM gone; DROP TABLE gone`);
    const stateOf = async (database: string) => {
      const tables = await stack.query(`SELECT CONCAT('\`', REPLACE(table_name, '\`', '\`\`'), '\`')
      FROM information_schema.tables WHERE table_schema = '${database}' AND engine IS NOT NULL ORDER BY 1`);
      const sums = await stack.query(
        `CHECKSUM TABLE ${tables.map((name) => `${database}.${name}`).join()}`,
      );
      const views = [];
      for (const name of ['a_outer', 'joined', 'nested', 'latin'])
        views.push(await stack.query(`SELECT * FROM ${database}.${name}`));
      return [sums.map((line) => line.slice(database.length)), views];
    };
    const OBJECTS = `SELECT table_name, definer, character_set_client FROM information_schema.views
      WHERE table_schema = 'every' AND table_name <> 'invalid'
    UNION ALL SELECT routine_name, definer, CONCAT(database_collation, sql_mode, TRIM(';' FROM routine_definition)) FROM information_schema.routines WHERE routine_schema = 'every'
    UNION ALL SELECT trigger_name, definer, action_order FROM information_schema.triggers WHERE trigger_schema = 'every' ORDER BY 1`;
    const [rows, objects] = [await stateOf('every'), await stack.query(OBJECTS)];
    await stack.query('DROP DATABASE every');
    const restore = [
      'restore',
      'database',
      'every',
      '--before',
      await gtidOf('DROP DATABASE every'),
    ];
    const output = await stack.output(...restore);
    for (const note of [
      /Restored as disabled.*nightly/,
      /skipped the view invalid, which cannot be created/,
      /definers: author@elsewhere/,
    ])
      assert.match(output, note);
    assert.deepEqual(
      await stack.query(
        "SELECT default_collation_name FROM information_schema.schemata WHERE schema_name = 'every'",
      ),
      ['latin1_bin'],
    );
    assert.deepEqual([await stateOf('every'), await stack.query(OBJECTS)], [rows, objects]);
    assert.deepEqual(
      await stack.query(
        "SELECT event_name, status FROM information_schema.events WHERE event_schema = 'every' ORDER BY 1",
      ),
      ['nightly DISABLED', 'past DISABLED'],
    );
    await stack.output(...restore, '--as', 'every_copy');
    assert.deepEqual(await stateOf('every_copy'), rows);

    await stack.query('DROP TABLE every.docs');
    await stack.query('DELETE FROM every.times');
    assert.match(await stack.output(...restore), /Left as they are.*\n[^]*Restored 1 table/);
    assert.deepEqual(await stack.query('SELECT COUNT(*) FROM every.times'), ['0']);
  },
);

slowTest(
  'an imported table keeps a working trigger, and a table that appears meanwhile is not replaced',
  LIMIT,
  async () => {
    const file = join(stack.dataDir, '../dump.sql');
    writeFileSync(
      file,
      `CREATE DATABASE old; USE old; CREATE TABLE t (a INT PRIMARY KEY);
    CREATE TRIGGER old.g BEFORE INSERT ON old.t FOR EACH ROW SET NEW.a = 7;`,
    );
    await stack.output('import', file, '--database', 'imported');
    await stack.query('DROP TABLE imported.t');
    const restore = [
      'restore',
      'table',
      'imported.t',
      '--before',
      await gtidOf('DROP TABLE `imported`'),
    ];
    const overtaken = stack.holdfast(...restore);
    await untilPrinted(overtaken, /downloading/);
    await stack.query('CREATE TABLE imported.t (b INT PRIMARY KEY)');
    assert.match(
      (await overtaken.ended).stderr,
      /would overwrite: table imported.t. Restore under another name/,
    );
    await stack.query('DROP TABLE imported.t');
    await stack.output(...restore);
    await stack.query('INSERT INTO imported.t VALUES (1)');
    assert.deepEqual(await stack.query('SELECT a FROM imported.t'), ['7']);
    assert.deepEqual(
      await stack.query("SELECT user FROM mysql.global_grants WHERE user REGEXP 'definer'"),
      [],
    );
  },
);
