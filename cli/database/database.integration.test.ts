import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectSql } from '../../drills/harness/sql.ts';
import { localDatabases } from '../../platform/local/databases/adapter.ts';
import { ensureDatabase } from '../../platform/maintenance/databases/create.ts';
import { rotatePassword } from '../../platform/maintenance/databases/passwords.ts';
import { onPrimary, type Primary } from '../../platform/maintenance/databases/primary.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';

const LIMIT = { timeout: 400_000 };
const ROWS = [{ id: 7 }];
const DENIED = { code: 'ER_ACCESS_DENIED_ERROR' };

async function run(uri: string, sql = 'SELECT id FROM item'): Promise<unknown> {
  using connection = await connectSql({ uri, allowPublicKeyRetrieval: true });
  return (await connection.query(sql))[0];
}

async function fill(url: string): Promise<void> {
  await run(url, 'CREATE TABLE item (id INT PRIMARY KEY)');
  await run(url, 'INSERT INTO item VALUES (7)');
}

/** Returns `url` with the port of `current`. */
const at = (current: string, url: string) => url.replace(/:\d+\//, `:${new URL(current).port}/`);

/** The stack that the helpers below run commands against. */
let active: TestStack;
const holdfast = (...args: readonly string[]) => active.output(...args);
const refusal = async (...args: readonly string[]) =>
  /Error code: (\w+)/.exec((await active.run(...args)).stderr)?.[1];

/**
 * Wraps a session so that step number `count` fails. Each query and each write to the secret store
 * is a step.
 */
function interruptedAt(count: number, primary: Primary): Primary {
  let steps = 0;
  const step = () => (steps++ === count ? Promise.reject(new Error('interrupted')) : undefined);
  return {
    ...primary,
    query: (sql, values) => step() ?? primary.query(sql, values),
    store: (credentials) => step() ?? primary.store(credentials),
  };
}

slowTest(
  'application accounts stay usable after interrupted commands, failovers and password rotations',
  LIMIT,
  async (t) => {
    const stack = await TestStack.start('--set', 'gateway.replicas=0');
    t.after(stack.kill);
    active = stack;
    const adapter = localDatabases(stack.dataDir);
    const database = (...args: readonly string[]) => holdfast('database', ...args);

    const created = await database('create', 'my_shop');
    assert.match(created, /^mysql:\/\/my_shop:[\w-]{32}@127\.0\.0\.1:\d+\/my_shop$/);
    await fill(created);
    await assert.rejects(run(created, 'CREATE DATABASE myxshop'), { errno: 1044 });
    assert.equal(
      await refusal('database', 'create', 'other', '--user', 'my_shop'),
      'ACCOUNT_EXISTS',
    );
    assert.equal(await refusal('database', 'url', 'other'), 'PASSWORD_NOT_STORED');
    assert.equal(await refusal('database', 'rotate', 'nobody'), 'ACCOUNT_NOT_FOUND');
    // A second account does not replace the stored login.
    assert.deepEqual(await run(await database('create', 'my_shop', '--user', 'second')), ROWS);
    const second = await database('rotate', 'second');
    assert.deepEqual(await run(second), ROWS);
    assert.equal(await stack.output('account', 'url', 'second'), second.replace(/\?.*/, ''));
    assert.equal(await database('url', 'my_shop'), created);

    // If a rotation is interrupted before the new password is stored, the previously stored
    // password must stay valid.
    const unstored = onPrimary(adapter, 'Rotating', (primary) =>
      rotatePassword(
        interruptedAt(3, primary),
        { user: 'my_shop', password: 'never-stored' },
        false,
      ),
    );
    await assert.rejects(unstored, /interrupted/);
    const lost = created.replace(new URL(created).password, 'never-stored');
    assert.deepEqual(await run(lost), ROWS);
    for (const options of [[], ['--discard-old']])
      assert.equal(
        await refusal('database', 'rotate', 'my_shop', ...options),
        'PASSWORD_ROTATION_REFUSED',
      );
    const rotated = await database('rotate', 'my_shop', '--replace-new');
    assert.equal(
      await database('list'),
      'DATABASE  ACCOUNTS\nmy_shop   my_shop@% (old password still valid), second@% (old password still valid)',
    );

    await stack.primary();
    await holdfast('switchover');
    const again = await database('create', 'my_shop');
    assert.notEqual(again, rotated);
    assert.equal(again, at(again, rotated));
    assert.deepEqual(await run(at(again, created)), ROWS);
    await assert.rejects(run(at(again, lost)), DENIED);
    assert.equal(await database('rotate', 'my_shop', '--discard-old'), '');
    await assert.rejects(run(at(again, created)), DENIED);
    assert.deepEqual(await run(again), ROWS);

    // Creating a database takes 13 queries and secret writes. Whichever one fails, a second attempt
    // must finish the job.
    for (let count = 0; count < 13; count += 1) {
      const wanted = { database: `blog${count}`, user: `writer${count}`, isDeclared: true };
      const attempt = onPrimary(adapter, 'Creating', (primary) =>
        ensureDatabase(interruptedAt(count, primary), wanted, 'first'),
      );
      await assert.rejects(attempt, /interrupted/);
      await onPrimary(adapter, 'Creating', (primary) => ensureDatabase(primary, wanted, 'second'));
      const { password } = (await adapter.store.read(wanted.database)) ?? assert.fail();
      await fill(at(again, `mysql://${wanted.user}:${password}@127.0.0.1:1/${wanted.database}`));
    }

    // The primary dies after committing a password rotation. The retry must succeed without rotating
    // the password again.
    const password = 'set-before-the-failover';
    const victim = await stack.primary();
    let attempts = 0;
    await onPrimary(adapter, 'Rotating', async (primary) => {
      await rotatePassword(primary, { user: 'my_shop', password }, false);
      if (++attempts > 1) return;
      stack.signal(victim, 'SIGKILL');
      await primary.query('DO SLEEP(10)');
    });
    assert.equal(attempts, 2);
    const newest = await database('url', 'my_shop');
    assert.equal(new URL(newest).password, password);
    for (const url of [newest, rotated]) assert.deepEqual(await run(at(newest, url)), ROWS);

    const logs = globSync(join(stack.dataDir, '**/{*.log,*bin*.0*}'));
    assert.ok(logs.length > 5);
    for (const url of [created, rotated, newest])
      for (const log of logs) assert.ok(!readFileSync(log).includes(new URL(url).password), log);
  },
);

slowTest(
  'databases declared in holdfast.yaml keep their data and accounts after a reload, a re-seed and a restore',
  LIMIT,
  async (t) => {
    const directory = temporaryDirectory('holdfast-database-');
    const file = join(directory, 'holdfast.yaml');
    const declare = (text: string) =>
      writeFileSync(file, `\uFEFF# Saved on Windows\r\ndatabases: ${text} \r\n`);
    const backups = ['--set', `backup.repository=${join(directory, 'repository')}`];
    declare('[shop]');
    const stack = await TestStack.start('--settings', file, ...backups);
    t.after(stack.kill);
    active = stack;
    const shop = await holdfast('database', 'url', 'shop');
    await fill(shop);
    assert.equal(statSync(join(stack.dataDir, 'database-secrets.json')).mode & 0o777, 0o600);

    // Stop declaring `shop`, and declare two new databases. Creating `wiki` fails because its user
    // already exists, which must not prevent the creation of `Blog_1`.
    await stack.query('CREATE USER taken');
    declare('{wiki: {user: taken}, Blog_1: {user: writer}}');
    assert.equal(await refusal('reload'), 'DATABASE_COMMAND_FAILED');
    await fill(await holdfast('database', 'url', 'Blog_1'));
    assert.deepEqual(await run(shop), ROWS);
    declare('[shop]');
    assert.equal(await holdfast('reload'), 'changed: databases\nAll processes are up to date.');
    assert.equal(await holdfast('database', 'url', 'shop'), shop);

    await holdfast('database', 'create', 'shop', '--also', 'test_shop');
    const ops = await holdfast('account', 'create', 'ops', '--role', 'admin');
    const grants = await stack.query('SHOW GRANTS FOR ops');
    const written = new Date().toISOString();
    await stack.until(
      'a verified backup of all writes',
      ({ backup }) =>
        typeof backup?.provenAt === 'string' && (backup.restorableUntil ?? '') > written,
    );
    await stack.stop();

    // Restore the backup into a new data directory, which lacks the file of application passwords.
    // One member is restored from the backup, and the other two are cloned.
    const copy = await TestStack.create();
    t.after(copy.kill);
    await copy.output('restore', '--of', stack.dataDir);
    active = await copy.start('--settings', file);
    await copy.assertEverywhere('SHOW GRANTS FOR ops', grants);
    await holdfast('switchover', 'mysql-2');
    const current = await holdfast('database', 'url', 'shop');
    assert.notEqual(new URL(current).password, new URL(shop).password);
    for (const url of [current, shop]) assert.deepEqual(await run(at(current, url)), ROWS);
    assert.equal(await refusal('database', 'url', 'Blog_1'), 'PASSWORD_NOT_STORED');
    const blog = await holdfast('database', 'create', 'Blog_1', '--user', 'writer');
    assert.deepEqual(await run(blog), ROWS);

    await run(current, 'CREATE DATABASE test_shop');
    assert.equal(await refusal('account', 'url', 'ops'), 'PASSWORD_NOT_STORED');
    for (const url of [await holdfast('account', 'create', 'ops', '--role', 'admin'), ops])
      assert.deepEqual(await run(at(current, url), 'SELECT id FROM shop.item'), ROWS);

    // Rotate the password on the restored stack. Then overwrite its password file with the original
    // stack's file, whose passwords no longer match MySQL. `holdfast reload` must make MySQL accept
    // the file's passwords again.
    await holdfast('database', 'rotate', 'shop', '--discard-old');
    await assert.rejects(run(at(current, shop)), DENIED);
    const stale = readFileSync(join(stack.dataDir, 'database-secrets.json'));
    writeFileSync(join(copy.dataDir, 'database-secrets.json'), stale);
    assert.equal(await refusal('database', 'url', 'shop'), 'PASSWORD_NOT_STORED');
    await holdfast('reload');
    assert.equal(await holdfast('database', 'url', 'shop'), at(current, shop));
    for (const url of [current, shop]) assert.deepEqual(await run(at(current, url)), ROWS);
  },
);
