import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { argvOf, run } from '../../common/system/run.ts';
import type { Account } from '../../drills/gateway/database.ts';
import { testPrograms } from '../../testing/harness/servers.ts';
import { startPlainServer } from '../../testing/harness/stock-server.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';

/* Follows "Change a large table" and "Leave with your data" in docs/guides/your-own-application.md. */

const SCHEMA = [
  'CREATE TABLE orders (id INT PRIMARY KEY AUTO_INCREMENT, total INT)',
  `INSERT INTO orders (total) WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 199)
    SELECT a.i FROM n a, n b WHERE b.i < 100`,
  'CREATE TABLE carts (id INT PRIMARY KEY)',
  'CREATE TABLE items (id INT PRIMARY KEY, cart INT, FOREIGN KEY (cart) REFERENCES carts (id) ON DELETE CASCADE)',
  'INSERT INTO carts VALUES (1), (2)',
  'INSERT INTO items VALUES (1, 1), (2, 2)',
  'CREATE PROCEDURE place(amount INT) INSERT INTO orders (total) VALUES (amount)',
];
const TOOL = 'pt-online-schema-change';

async function client(program: 'mysql' | 'mysqldump', args: readonly string[], password = '') {
  const { mysql } = await testPrograms();
  const command = [
    ...mysql.command.slice(0, -1),
    mysql.command.at(-1)?.replace(/mysql$/, program) ?? '',
  ];
  const env = { ...mysql.env, MYSQL_PWD: password };
  return run(argvOf({ ...mysql, command }, ['--no-defaults', '-h', '127.0.0.1', ...args]), { env });
}

slowTest(
  "the guide's schema change and move to a stock server",
  { timeout: 170_000 },
  async (t) => {
    const stack = await TestStack.create();
    t.after(stack.discard);
    await stack.start(...set('databaseOnly=true'));
    const app = await stack.logIn({ uri: await stack.output('database', 'create', 'shop') });
    for (const sql of SCHEMA) await app.query(sql);

    const skip = spawnSync(TOOL, ['--version']).status !== 0 && `needs ${TOOL} (percona-toolkit)`;
    await t.test(`${TOOL} adds a column`, { skip }, async (step) => {
      const dsn = (
        await stack.output('database', 'url', 'shop', '--for', 'percona-toolkit')
      ).trim();
      const { stdout } = await run([
        TOOL,
        '--alter=ADD COLUMN note TEXT',
        '--execute',
        '--no-version-check',
        '--recursion-method=none',
        '--set-vars=explain_format=TRADITIONAL',
        `${dsn},t=orders`,
      ]);
      step.diagnostic(stdout);
      await stack.assertEverywhere('SELECT COUNT(*), COUNT(note) FROM shop.orders', ['20000 0']);
    });

    await t.test(
      'a stock server loads a dump, follows a switchover, and takes over',
      async (step) => {
        const created = await stack.output(
          'account',
          'create',
          'mover',
          '--role',
          'admin',
          '--json',
        );
        const { port, user, password } = JSON.parse(created) as Account;
        await using stock = await startPlainServer({
          config: 'server_id = 100\nreplicate_wild_do_table = shop.%\nevent_scheduler = OFF',
        });
        const file = join(stock.directory, 'shop.sql');
        const options =
          '--single-transaction --routines --events --set-gtid-purged=ON --databases shop';
        const login = ['-P', String(port), '-u', user];
        const dump = await client(
          'mysqldump',
          [...login, ...options.split(' '), '-r', file],
          password,
        );
        step.diagnostic(dump.stderr);
        await app.query('CALL place(1)');
        await client('mysql', [
          '-P',
          String(stock.port),
          '-u',
          'root',
          '--commands',
          '-e',
          `source ${file}`,
        ]);
        await stock.sql(`CREATE USER shop IDENTIFIED BY 'new'; GRANT ALL ON shop.* TO shop;
      CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${port}, SOURCE_SSL = 1,
        SOURCE_USER = '${user}', SOURCE_PASSWORD = '${password}', SOURCE_AUTO_POSITION = 1;
      START REPLICA`);

        await stack.output('switchover');
        await stack.output('database', 'create', 'blog');
        await app.query('ALTER TABLE carts ADD owner INT');
        await app.query('DELETE FROM carts WHERE id = 1');
        await app.query('CALL place(2)');

        const executed = await stack.output('mysql', '-N', '--raw', '-e', 'SELECT @@gtid_executed');
        const waited = await stock.sql(
          `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}', 30) AS isLate`,
        );
        assert.deepEqual(
          waited,
          [{ isLate: 0 }],
          JSON.stringify(await stock.sql('SHOW REPLICA STATUS')),
        );
        await stock.sql('STOP REPLICA; RESET REPLICA ALL; SET GLOBAL event_scheduler = ON');
        const moved = await stack.logIn({
          port: stock.port,
          user: 'shop',
          password: 'new',
          database: 'shop',
        });
        for (const table of ['orders', 'carts', 'items']) {
          const sql = `TABLE ${table} ORDER BY id`;
          assert.deepEqual((await moved.query(sql))[0], (await app.query(sql))[0]);
        }
        await moved.query('CALL place(3)');
        assert.deepEqual(await stock.sql('SELECT COUNT(*) AS n FROM shop.orders'), [{ n: 20_003 }]);
        assert.deepEqual(
          await stock.sql("SHOW DATABASES WHERE `Database` REGEXP 'blog|holdfast'"),
          [],
        );
      },
    );
  },
);
