import assert from 'node:assert/strict';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createConnection } from 'mysql2/promise';
import { TestStack } from '../import/testing/stack.ts';
import { createDatabase, newPasswordRequest, rotatePassword } from '../local/databases/accounts.ts';
import { onPrimary, type Query } from '../local/databases/primary.ts';
import { slowTest } from '../local/testing/tiers.ts';

async function run(uri: string, sql = 'SELECT id FROM item'): Promise<unknown> {
  const connection = await createConnection({ uri, allowPublicKeyRetrieval: true });
  try {
    return (await connection.query(sql))[0];
  } finally {
    connection.destroy();
  }
}

slowTest('accounts survive reruns, failovers and rotation', { timeout: 180_000 }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-database-'));
  const stack = await TestStack.start(join(directory, 'data'));
  t.after(async () => {
    await stack.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const database = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await stack.holdfast('database', ...args).ended;
    assert.equal(code, 0, stderr);
    return stdout.trimEnd();
  };
  const refusal = async (...args: readonly string[]): Promise<string | undefined> =>
    /Error code: (\w+)/.exec((await stack.holdfast('database', ...args).ended).stderr)?.[1];
  const rows = [{ id: 7 }];
  const denied = { code: 'ER_ACCESS_DENIED_ERROR' };

  const created = await database('create', 'my_shop');
  assert.match(created, /^mysql:\/\/my_shop:[\w-]{32}@127\.0\.0\.1:\d+\/my_shop$/);
  await run(created, 'CREATE TABLE item (id INT PRIMARY KEY)');
  await run(created, 'INSERT INTO item VALUES (7)');
  await assert.rejects(run(created, 'CREATE DATABASE myxshop'), { errno: 1044 });
  assert.equal(await refusal('create', 'other', '--user', 'my_shop'), 'ACCOUNT_EXISTS');
  assert.equal(await refusal('rotate', 'nobody'), 'ACCOUNT_NOT_FOUND');

  // An interrupted command leaves a locked account, which the next one finishes.
  const interrupted = onPrimary(stack.dataDir, 'Creating', (query) => {
    const untilGrant: Query = (sql, values) =>
      sql.startsWith('GRANT') ? Promise.reject(new Error('interrupted')) : query(sql, values);
    return createDatabase(untilGrant, 'blog', 'writer', newPasswordRequest());
  });
  await assert.rejects(interrupted, /interrupted/);
  const blog = JSON.parse(await database('create', 'blog', '--user', 'writer', '--json')) as {
    url: string;
  };
  assert.deepEqual(await run(blog.url, 'SELECT DATABASE() AS name'), [{ name: 'blog' }]);

  const lost = await database('rotate', 'my_shop');
  assert.equal(await refusal('rotate', 'my_shop'), 'PASSWORD_ROTATION_REFUSED');
  const rotated = await database('rotate', 'my_shop', '--replace-new');
  assert.equal(
    await database('list'),
    'DATABASE  ACCOUNTS\nblog      writer@%\nmy_shop   my_shop@% (old password still valid)',
  );

  await stack.primary();
  assert.equal((await stack.holdfast('switchover').ended).code, 0);
  const again = new URL(await database('create', 'my_shop'));
  assert.equal(again.password, '');
  assert.notEqual(again.port, new URL(created).port);
  const moved = (url: string): string => url.replace(/:\d+\//, `:${again.port}/`);
  assert.deepEqual(await run(moved(created)), rows);
  assert.deepEqual(await run(moved(rotated)), rows);
  await assert.rejects(run(moved(lost)), denied);
  assert.equal(await database('rotate', 'my_shop', '--discard-old'), '');
  await assert.rejects(run(moved(created)), denied);
  assert.deepEqual(await run(moved(rotated)), rows);

  // The primary dies after the commit. The retry must not rotate again, or refuse.
  const request = newPasswordRequest();
  const primary = await stack.primary();
  let attempts = 0;
  const port = await onPrimary(stack.dataDir, 'Rotating', async (query, address) => {
    await rotatePassword(query, 'my_shop', request, false);
    if (++attempts === 1) {
      stack.signal(primary, 'SIGKILL');
      await query('DO SLEEP(10)');
    }
    return address.port;
  });
  assert.equal(attempts, 2);
  for (const password of [request.password, new URL(rotated).password])
    assert.deepEqual(await run(`mysql://my_shop:${password}@127.0.0.1:${port}/my_shop`), rows);

  const logs = globSync(join(stack.dataDir, '**/{*.log,*bin*.0*}'));
  assert.ok(logs.length > 5);
  for (const { password } of [new URL(created), new URL(rotated), request])
    for (const log of logs) assert.ok(!readFileSync(log).includes(password), log);
});
