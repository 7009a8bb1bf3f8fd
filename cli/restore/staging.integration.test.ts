import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { USERS } from '../../common/names.ts';
import { DEFAULT_BACKUPS, startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import { startInstallation } from './testing/installation.ts';

slowTest('a staging copy', { timeout: 600_000 }, async (t) => {
  const { stack, store, app, login, gtidOf, end } = await startInstallation();
  t.after(end);
  await stack.output('database', 'rotate', 'shop');
  await stack.output('account', 'create', 'reports', '--role', 'read-only', '--databases', 'shop');
  const loginOf = async (one: TestStack, user: string) => {
    const { host, port, password, database } = JSON.parse(
      await one.output('account', 'url', user, '--json'),
    );
    return { host, port, user, password, database };
  };
  using root = await stack.connect();
  for (const sql of [
    "CREATE USER clerk IDENTIFIED BY 'by-hand', open",
    'CREATE ROLE viewer',
    'SET ROLE ALL',
    // As in the middle of `passwords change`.
    `ALTER USER ${USERS.service} IDENTIFIED BY 'interim' RETAIN CURRENT PASSWORD`,
  ])
    await root.query(sql);
  const originals = [
    login,
    await loginOf(stack, 'shop'),
    await loginOf(stack, 'reports'),
    { user: 'clerk', password: 'by-hand' },
    { user: 'open', password: '' },
    { user: 'root', password: stack.passwords.root },
    ...Object.entries(USERS).map(([key, user]) => ({ user, password: stack.passwords[key] })),
  ];
  const logInDirectly = async (one: TestStack, { user, password }) =>
    one.logIn({ socketPath: one.socketOf(await one.primary()), user, password });
  for (const original of originals) await logInDirectly(stack, original);
  await app.query(`CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2);
    CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 HOUR DO DELETE FROM t`);
  await gtidOf('CREATE DEFINER');

  const env = { ...DEFAULT_BACKUPS, HOLDFAST_DATABASE_ONLY: 'true' };
  const staging = await TestStack.create({ env });
  t.after(staging.discard);
  const { dataDir } = staging;
  const restore = ['restore', '--staging', '--of', stack.dataDir, '--data', dataDir];
  t.diagnostic(await stdoutOf(startCli(restore, { ...env, BACKUP_REPOSITORY: store.location })));
  const { backup: password } = JSON.parse(
    readFileSync(join(stack.dataDir, 'secrets.json'), 'utf8'),
  );
  await stack.stop();

  await t.test("refuses production's repository, and lacks its password", async () => {
    const production = { BACKUP_REPOSITORY: store.location, BACKUP_PASSWORD: password };
    const mistaken = await TestStack.create({ dataDir, env: { ...env, ...production } });
    await assert.rejects(mistaken.start(), /is a staging copy, which must not write/);
    assert.ok(!readFileSync(join(dataDir, 'secrets.json'), 'utf8').includes(password));
    await staging.start();
    const { stderr } = await staging.run('reload', '--set', `backup.repository=${store.location}`);
    assert.match(stderr, /is a staging copy/);
  });

  await t.test("accepts none of production's passwords", async () => {
    for (const original of originals)
      await assert.rejects(logInDirectly(staging, original), { errno: 1045 }, original.user);
    const role = "SELECT account_locked, password_expired FROM mysql.user WHERE User = 'viewer'";
    assert.deepEqual(await staging.query(role), ['Y Y']);
  });

  await t.test('has the latest data, new stored passwords and held events', async () => {
    for (const fresh of [await staging.loginOf('shop'), await loginOf(staging, 'reports')]) {
      const [rows] = await (await staging.logIn(fresh)).query('SELECT COUNT(*) AS n FROM t');
      assert.deepEqual(rows, [{ n: 2 }]);
    }
    await staging.until('held events', ({ operator }) => operator?.eventsHeld === true);
    assert.deepEqual(await staging.query('SELECT @@event_scheduler'), ['OFF']);
  });
});
