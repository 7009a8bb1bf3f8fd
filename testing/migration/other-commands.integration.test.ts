import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { startStack, TestBed } from './fixtures/test-bed.ts';

const stack = await startStack();
const holdfast = (...args: readonly string[]) => startCli(['--data', stack.dataDir, ...args]);

test('commands such as import and database create cannot change a migrating database until after the cutover', async () => {
  await using source = await startPlainServer();
  await using bed = await TestBed.create(stack, source, 'shop');
  await source.sql('ALTER USER shop REQUIRE SSL');
  const dump = join(source.directory, 'dump.sql');
  writeFileSync(dump, 'CREATE TABLE imported (id INT PRIMARY KEY);\n');
  const commands = [
    ['import', dump, '--database', 'shop'],
    ['database', 'create', 'shop'],
  ];
  const admin = (await stdoutOf(holdfast('account', 'create', 'boss', '--role', 'admin'))).trim();
  const write = async (uri: string): Promise<void> => {
    using session = await connectSql({ uri, allowPublicKeyRetrieval: true });
    await session.query('CREATE TABLE IF NOT EXISTS shop.written (id INT PRIMARY KEY)');
  };
  await bed.grant();
  await bed.migrate('start');
  for (const args of commands)
    assert.match((await holdfast(...args).ended).stderr, /shop is being migrated/);
  await assert.rejects(write(admin), { errno: 1142 });

  await bed.migrate('cutover', '--yes');
  for (const args of commands) await stdoutOf(holdfast(...args));
  assert.match(await stdoutOf(holdfast('database', 'list')), /shop +shop/);
  await write(admin);
  await write((await stdoutOf(holdfast('database', 'url', 'shop'))).trim());
  using application = await connectSql(bed.loginAt('cluster'));
  await application.query('INSERT INTO imported VALUES (1)');
});
