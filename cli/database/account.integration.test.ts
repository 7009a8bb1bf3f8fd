import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connectSql } from '../../drills/harness/sql.ts';
import { localDatabases } from '../../platform/local/databases/adapter.ts';
import { urlOf, type Databases } from '../../platform/maintenance/databases/adapter.ts';
import { createDatabase } from '../../platform/maintenance/databases/create.ts';
import { lazy } from '../../testing/fixtures/lazy.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';

const LIMIT = { timeout: 300_000 };
const directory = temporaryDirectory('holdfast-account-');
const SETTINGS = join(directory, 'holdfast.yaml');
let stack: TestStack;
let shop = '';
let ops = '';

const declare = (also: string, readable: string): void =>
  writeFileSync(
    SETTINGS,
    `databaseOnly: true
databases: {shop: {also: [${also}]}, blog: {passwordSecret: ignored, copyTo: [ignored]}}
accounts: {ops: {role: admin}, reports: {role: read-only, databases: [${readable}]}}`,
  );

const holdfast = (line: string): Promise<string> => stack.output(...line.split(' '));

/** Runs statements in one session, and returns the rows of the last statement. */
async function run(uri: string, ...statements: readonly string[]): Promise<unknown> {
  using connection = await connectSql({ uri, rowsAsArray: true });
  let rows: unknown;
  for (const sql of statements) [rows] = await connection.query(sql);
  return rows;
}

async function assertDenied(uri: string, errors: Readonly<Record<string, number>>): Promise<void> {
  for (const [sql, errno] of Object.entries(errors))
    await assert.rejects(run(uri, 'SET ROLE ALL', sql), { errno }, sql);
}

before(async () => {
  declare('test_shop, test_shop_1..2', 'shop');
  stack = await TestStack.start('--settings', SETTINGS);
  shop = await holdfast('database url shop --for mysql2');
  ops = await holdfast('account url ops --for mysql2');
  await run(
    shop,
    'CREATE TABLE item (id INT PRIMARY KEY)',
    'INSERT INTO item VALUES (7)',
    'CREATE PROCEDURE wipe() DELETE FROM item',
  );
}, LIMIT);

after(() => stack.kill());

test(
  'an application account can create and drop the test databases listed in `also`, but no other databases',
  LIMIT,
  async () => {
    assert.equal(await holdfast('database create shop --also shop_test --for mysql2'), shop);
    for (const name of ['test_shop', 'test_shop', 'test_shop_2', 'shop_test'])
      await run(
        shop,
        `CREATE DATABASE ${name}`,
        `CREATE TABLE ${name}.t LIKE item`,
        `DROP DATABASE ${name}`,
      );
    await assertDenied(shop, {
      'CREATE DATABASE test_shop_3': 1044,
      'CREATE DATABASE testxshop': 1044,
    });
  },
);

test('a read-only account can read its databases but cannot modify them', LIMIT, async () => {
  const reports = await holdfast('account url reports --for mysql2');
  assert.deepEqual(await run(reports, 'SELECT id FROM item'), [[7]]);
  await assertDenied(reports, {
    'DELETE FROM item': 1142,
    'CALL wipe()': 1370,
    'LOCK TABLES item WRITE': 1044,
    'USE blog': 1044,
    'SELECT * FROM mysql.user': 1142,
  });
});

const createFeed = lazy(() =>
  holdfast('account create feed --role cdc --databases shop --for mysql2'),
);

test(
  'a change data capture (cdc) account can take a snapshot and read the binary log, but cannot write',
  LIMIT,
  async () => {
    const feed = await createFeed();
    const snapshot = ['FLUSH TABLES WITH READ LOCK', 'SHOW BINARY LOG STATUS', 'UNLOCK TABLES'];
    assert.deepEqual(
      await run(feed, ...snapshot, 'SHOW BINLOG EVENTS LIMIT 1', 'SELECT id FROM item'),
      [[7]],
    );
    await assertDenied(feed, { 'DELETE FROM item': 1142, 'FLUSH LOGS': 1227 });
  },
);

const createWiki = lazy(() =>
  run(
    ops,
    'CREATE DATABASE wiki',
    'CREATE USER ann',
    'GRANT ALL ON wiki.* TO ann',
    'GRANT SELECT, INSERT ON *.* TO ann',
  ),
);

test(
  'an account with the admin role can manage schemas and accounts, but not replication',
  LIMIT,
  async () => {
    await createWiki();
    await run(
      ops,
      'FLUSH PRIVILEGES',
      'CREATE DEFINER = gone VIEW wiki.v AS SELECT 1',
      'SELECT * FROM mysql.user',
      'SHOW REPLICAS',
      'SHOW ENGINE INNODB STATUS',
      'LOCK INSTANCE FOR BACKUP',
    );
    await assertDenied(ops, {
      'SET sql_log_bin = 0': 1227,
      'SET GLOBAL super_read_only = OFF': 1227,
      'FLUSH LOGS': 1227,
      'STOP REPLICA': 1227,
      'GRANT holdfast_unsafe TO ops': 1227,
      'DROP USER holdfast_operator': 1227,
      'DELETE FROM holdfast_operator.epoch': 1142,
      'DELETE FROM mysql.db': 1142,
    });
    for (const sql of ['SHOW GRANTS FOR ops', 'SHOW GRANTS FOR ann'])
      await stack.assertEverywhere(sql, await stack.query(sql));
  },
);

test(
  'an account with the admin role cannot write on a replica or bypass offline_mode',
  LIMIT,
  async () => {
    const index = (await stack.primary()) === 'mysql-2' ? 1 : 2;
    const at = (offset: number): string => ops.replace(/:\d+\//, `:${offset}/`);
    const direct = at(stack.config.basePort + index);
    await assertDenied(direct, { 'DELETE FROM shop.item': 1290, 'CREATE USER bob': 1290 });
    // FLUSH must be rejected, because MySQL writes it to the binary log despite super_read_only.
    await assert.rejects(run(at(Number(new URL(ops).port) + 1), 'FLUSH TABLES'), { errno: 1290 });
    const session = await stack.logIn({ uri: direct });
    const root = await stack.connect(`mysql-${index}`);
    await root.query('SET GLOBAL offline_mode = ON');
    await root.query('SET GLOBAL offline_mode = OFF');
    root.destroy();
    await assert.rejects(session.query('DO 1'));
  },
);

test(
  '"holdfast account create" refuses to change an account\'s role, reuse another account\'s name, or grant access to a missing database',
  LIMIT,
  async () => {
    for (const [line, message] of [
      ['account create reports --role admin', /exists with the role read-only/],
      ['account create shop --role admin', /exists without the role admin/],
      ['account create typo --role cdc --databases shpo', /shpo: it does not exist/],
    ] as const)
      assert.match((await stack.run(...line.split(' '))).stderr, message);
  },
);

test(
  '"holdfast reload" revokes access to a database removed from an account\'s settings, and "holdfast account url" prints the new password after a rotation',
  LIMIT,
  async () => {
    await createFeed();
    await createWiki();
    declare('test_shop', 'blog');
    await stack.primary();
    await holdfast('reload');
    const rotated = await holdfast('account rotate reports');
    assert.match(rotated, /\/blog$/);
    assert.equal(await holdfast('account url reports'), rotated);
    await assertDenied(`${rotated}?allowPublicKeyRetrieval=true`, { 'USE shop': 1044 });
    assert.deepEqual((await holdfast('account list')).replaceAll(/  +/g, '|').split('\n'), [
      'ACCOUNT|ROLE|DATABASES',
      'ann@%|-|wiki',
      'blog@%|owner|blog',
      'feed@%|cdc|shop',
      'ops@%|admin|*',
      'reports@% (old password still valid)|read-only|blog',
      'shop@%|owner|shop, test_shop',
    ]);
  },
);

test(
  'a supplied password is set in MySQL before it is stored, and the previous one stays valid until it is discarded',
  LIMIT,
  async () => {
    const local = localDatabases(stack.dataDir);
    const wanted = { database: 'crm', user: 'crm', isDeclared: true, passwordSecret: 'crm' };
    const address = (await local.primary())?.address ?? assert.fail('no primary');
    const logIn = (password: string): Promise<unknown> =>
      run(`${urlOf(address, 'crm', password, 'crm')}?allowPublicKeyRetrieval=true`, 'DO 1');
    async function supply(read: () => Promise<string>): Promise<string> {
      const store: Databases['store'] = {
        ...local.store,
        readSupplied: read,
        async write(credentials, to) {
          await logIn(credentials.password);
          await local.store.write(credentials, to);
        },
      };
      return (await createDatabase({ ...local, store }, wanted)).outcome;
    }

    await assert.rejects(
      supply(() => Promise.reject(new Error('no Secret'))),
      /no Secret/,
    );
    assert.deepEqual(await run(ops, "SHOW DATABASES LIKE 'crm'"), []);

    const [first, second, third] = [`a'b"c\\d@e%41 ?:/#$&\\`, 'pässwörd-密码-🔑', 'x'.repeat(200)];
    assert.equal(await supply(() => Promise.resolve(first)), 'created');
    assert.equal(await supply(() => Promise.resolve(first)), 'unchanged');
    assert.equal(await supply(() => Promise.resolve(second)), 'password added');
    await logIn(first);
    assert.equal(await supply(() => Promise.resolve(third)), 'password replaced');
    await logIn(second);
    await assert.rejects(logIn(first), { errno: 1045 });
    await holdfast('database rotate crm --discard-old');
    await assert.rejects(logIn(second), { errno: 1045 });
    assert.equal((await local.store.read('crm'))?.password, third);

    await run(ops, "ALTER USER crm IDENTIFIED BY 'set by hand' RETAIN CURRENT PASSWORD");
    assert.equal(await supply(() => Promise.resolve('set by hand')), 'unchanged');
    await logIn(third);
    await run(await holdfast('database url crm --for mysql2'), 'DO 1');
  },
);

test(
  'an application can change rows, and only its migrator can change the schema',
  LIMIT,
  async () => {
    const app = await holdfast(
      'account create app --role read-write --databases shop --for mysql2',
    );
    const deploy = await holdfast(
      'account create deploy --role migrator --databases shop --for mysql2',
    );
    await run(deploy, 'CREATE TABLE cart (id INT PRIMARY KEY)', 'CREATE VIEW carts AS TABLE cart');
    await run(app, 'INSERT cart VALUES (1), (2)', 'UPDATE cart SET id = 3 WHERE id = 2');
    assert.deepEqual(await run(app, 'DELETE FROM cart WHERE id = 1', 'TABLE carts'), [[3]]);
    await assertDenied(app, {
      'DROP TABLE cart': 1142,
      'TRUNCATE cart': 1142,
      'ALTER TABLE cart ADD n INT': 1142,
      'DROP DATABASE shop': 1044,
    });

    const refused = await stack.run('account', 'drop', 'deploy', '--yes');
    assert.match(refused.stderr, /it is the definer of shop.carts/);
    await stack.output(
      'mysql',
      'shop',
      '-e',
      'DROP VIEW carts; CREATE TABLE later (id INT PRIMARY KEY)',
    );
    await holdfast('account drop deploy --yes');
    await assert.rejects(run(deploy, 'DO 1'), { errno: 1045 });
    assert.equal(await localDatabases(stack.dataDir).store.read('account/deploy'), undefined);
  },
);

test(
  "an admin grants roles and kills applications' sessions, but not holdfast's",
  LIMIT,
  async () => {
    await run(ops, 'CREATE USER clerk', 'CREATE ROLE viewer', 'GRANT viewer TO clerk');
    await assertDenied(ops, { 'DROP ROLE holdfast_unsafe': 1227 });
    const readPort = shop.replace(/:(\d+)\//, (_, port) => `:${Number(port) + 1}/`);
    for (const uri of [shop, readPort]) {
      using victim = await connectSql({ uri });
      await run(ops, `KILL QUERY ${victim.threadId}`);
      await victim.query('DO 1');
      await run(ops, `KILL ${victim.threadId}`);
      await assert.rejects(victim.query('SELECT SLEEP(9)'), { fatal: true });
    }
    using listed = await connectSql({ uri: shop, rowsAsArray: true });
    const [[[thread]]] = await listed.query('SELECT CONNECTION_ID()');
    await assertDenied(await createFeed(), { [`KILL ${thread}`]: 1095 });
    assert.deepEqual(await run(ops, `KILL ${thread}`, 'SHOW WARNINGS'), []);
    await assert.rejects(listed.query('SELECT SLEEP(9)'), { fatal: true });
    const own = await stack.query(`SELECT MIN(id) FROM performance_schema.processlist
    WHERE user IN ('holdfast_service', 'holdfast_operator', 'holdfast_replication') GROUP BY user`);
    assert.equal(own.length, 3);
    for (const id of own) await assertDenied(ops, { [`KILL ${id}`]: 1095 });
  },
);

test('an old password is not discarded while a session uses it', LIMIT, async () => {
  const first = await holdfast(
    'account create till --role read-only --databases shop --for mysql2',
  );
  using old = await connectSql({ uri: first });
  await old.query('DO GET_LOCK("till", 0)');
  await holdfast('account rotate till');
  using renewed = await connectSql({ uri: await holdfast('account url till --for mysql2') });
  const { stderr } = await stack.run('account', 'rotate', 'till', '--discard-old');
  assert.match(stderr, new RegExp(`^  1 from 127.0.0.1, such as connection ${old.threadId}$`, 'm'));
  await old.end();
  await holdfast('account rotate till --discard-old');
  await assert.rejects(run(first, 'DO 1'), { errno: 1045 });

  await holdfast('account rotate till');
  const alone = await stack.run('account', 'rotate', 'till', '--force');
  assert.match(alone.stderr, /only together with --discard-old/);
  await holdfast('account rotate till --discard-old --force');
  await renewed.query('DO 1');

  await run(ops, "ALTER USER till IDENTIFIED BY 'set by hand' RETAIN CURRENT PASSWORD");
  const manual = await stack.run('account', 'rotate', 'till', '--discard-old', '--force');
  assert.match(manual.stderr, /the new one was never stored/);
});
