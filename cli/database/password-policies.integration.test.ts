import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { FOLLOWER_USER } from '../../common/names.ts';
import { applierOn } from '../../data/migrate/access/applier.ts';
import { clusterServer } from '../../data/migrate/server.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { localDatabases } from '../../platform/local/databases/adapter.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';

const directory = temporaryDirectory('holdfast-policies-');
let stack: TestStack;

before(async () => {
  const settings = join(directory, 'holdfast.yaml');
  writeFileSync(
    settings,
    `databaseOnly: true
mysql:
  config:
    default_password_lifetime: 90
    password_history: 3
    password_reuse_interval: 30
    plugin_load_add: validate_password.so
    validate_password_policy: LOW`,
  );
  stack = await TestStack.start('--settings', settings);
});
after(() => stack.kill());

test("holdfast's own accounts are exempt from default_password_lifetime", async () => {
  await stack.assertEverywhere(
    `SELECT DISTINCT CAST(password_lifetime AS CHAR) FROM mysql.user
      WHERE user REGEXP '^(root$|holdfast_)' AND account_locked = 'N'`,
    ['0'],
  );
});

test('an account can be created and rotated under password policies', async () => {
  for (const command of ['create', 'rotate']) {
    await stack.output('database', command, 'ledger');
    const uri = await stack.output('database', 'url', 'ledger', '--for', 'mysql2');
    using connection = await connectSql({ uri, rowsAsArray: true });
    assert.deepEqual((await connection.query('SELECT CURRENT_USER()'))[0], [['ledger@%']]);
  }
  await stack.assertEverywhere("SELECT account_locked FROM mysql.user WHERE user = 'ledger'", [
    'N',
  ]);
});

test('a dump can be imported under password policies', async () => {
  const dump = join(directory, 'dump.sql');
  writeFileSync(
    dump,
    `CREATE DATABASE shop; USE shop; CREATE TABLE item (name CHAR(3) PRIMARY KEY);
    INSERT INTO item VALUES ('pen'); CREATE VIEW stock AS SELECT name FROM item;`,
  );
  await stack.output('import', dump);
  await stack.assertEverywhere('SELECT name FROM shop.stock', ['pen']);
});

test("a migration's account can be set up repeatedly under password policies", async (t) => {
  const cluster = clusterServer(localDatabases(stack.dataDir).primary);
  for (const database of ['blog', 'wiki']) {
    await applierOn(cluster, [database], t.signal);
    await stack.assertEverywhere(`SELECT User FROM mysql.db WHERE Db = '${database}'`, [
      FOLLOWER_USER,
    ]);
  }
});
