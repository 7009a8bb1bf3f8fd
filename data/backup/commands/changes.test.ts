import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batchesOf, changes, suspicionOf } from './changes.ts';

const TRANSACTION = { uuid: '', number: 1, committedAt: 0, from: 0, to: 0 };

test('`backup changes` lists DDL, except the CREATE … IF NOT EXISTS that the API runs at each start', async () => {
  const of = (statement: string): Promise<string | undefined> =>
    suspicionOf('', { ...TRANSACTION, statement });
  assert.equal(await of('DROP TABLE\n  property'), 'DROP TABLE property');
  assert.equal(await of('CREATE TABLE IF NOT EXISTS migration (name VARCHAR(100))'), undefined);
  assert.equal(await of('CREATE DEFINER=`a`@`%` TRIGGER IF NOT EXISTS x BEFORE'), undefined);
});

test("`backup changes` omits holdfast's own statements, but not those that change the user's tables", async () => {
  const staging = 'holdfast_import_0123456789ab';
  const isListed = async (statement: string, database = '') =>
    (await suspicionOf('', { ...TRANSACTION, statement, database })) !== undefined;
  assert.deepEqual(
    [
      await isListed('CREATE TABLE holdfast_operator.scheduled_event (a INT)'),
      await isListed("ALTER USER 'holdfast_service'@'%' DISCARD OLD PASSWORD"),
      await isListed(`DROP DATABASE ${staging}_new_0`),
      await isListed('DROP TABLE t', `${staging}_new_0`),
      await isListed(`RENAME TABLE \`shop\`.\`t\` TO \`${staging}_old_0\`.\`t\``),
      await isListed('ALTER DEFINER=`holdfast_migration`@`%` VIEW v AS SELECT 1', 'shop'),
      await isListed('DROP TABLE holdfast_operators', 'holdfast'),
    ],
    [false, false, false, false, true, true, true],
  );
});

test('`backup changes` prints a statement with its default database and without its password hash', async () => {
  const statement =
    "CREATE USER 'app'@'%' IDENTIFIED WITH 'caching_sha2_password' AS '$A$005$hash'";
  assert.equal(
    await suspicionOf('', { ...TRANSACTION, statement, database: 'shop' }),
    "CREATE USER 'app'@'%' IDENTIFIED …  (default database: shop)",
  );
});

test('`backup changes` rejects a --from time that is in the future or after --to', async () => {
  const options = { directory: '', openRepository: () => assert.fail('no repository is needed') };
  await assert.rejects(
    changes({ ...options, from: Date.UTC(9999, 0), to: Infinity }),
    /in the future/,
  );
  await assert.rejects(changes({ ...options, from: 2000, to: 1000 }), /after --to/);
});

test('downloads binlogs in batches of about 500 MB', () => {
  const files = ['a', 'b', 'c', 'd'].map((name) => ({
    name,
    bytes: 2e8,
    gtids: '',
    from: 1,
    to: 2,
  }));
  assert.deepEqual(batchesOf(files), [
    ['binlogs/a', 'binlogs/b'],
    ['binlogs/c', 'binlogs/d'],
  ]);
});
