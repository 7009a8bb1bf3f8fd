import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ARCHIVED_VARIABLE } from '../../../common/names.ts';
import { builtInPaths } from '../../../data/backup/built-in.ts';
import { DEFAULT_BACKUPS, startCli } from '../../../drills/harness/cli.ts';
import { SLOW, waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { set, TestStack } from '../../../testing/harness/test-stack.ts';
import { queryRestored, succeed } from '../../../testing/releases/release.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { shardDirectory } from '../shards/paths.ts';
import { storedSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';

/** Commits a statement, and waits until the backup process has it, without causing an upload. */
async function archive(shard: Pick<TestStack, 'query'>, sql: string): Promise<void> {
  await shard.query(sql);
  const [executed] = await shard.query('SELECT @@global.gtid_executed');
  const published = `SELECT 1 FROM performance_schema.user_variables_by_thread
    WHERE VARIABLE_NAME = '${ARCHIVED_VARIABLE}'
      AND GTID_SUBSET('${executed}', CAST(VARIABLE_VALUE AS CHAR))`;
  await waitFor('the archive', async () => (await shard.query(published)).length > 0, SLOW);
}

slowTest('the built-in repositories of two shards', { timeout: 900_000 }, async (t) => {
  const stack = await TestStack.create({ maxShards: 2, env: DEFAULT_BACKUPS });
  t.after(stack.discard);
  await stack.start(...set('databaseOnly=true', 'gateway.replicas=0'));
  await stack.output('scale', 'shards=2');
  const second = stack.shard(1);
  await second.query('CREATE DATABASE shop');
  await second.query('CREATE TABLE shop.item (id INT PRIMARY KEY) SELECT 1 AS id');
  const isProven = async (one: Pick<TestStack, 'status'>): Promise<boolean> =>
    typeof (await one.status()).backup?.provenAt === 'string';
  for (const one of [stack, second]) await waitFor('a full backup', () => isProven(one), SLOW);
  await archive(second, 'DROP TABLE shop.item');
  const changes = await stack.output('backup', 'changes', '--shard', '1', '--from', '2000-01-01');
  const gtid = /(\S+) +DROP TABLE/.exec(changes)?.[1] ?? assert.fail(changes);
  const restoreTable = ['restore', 'table', 'shop.item', '--before', gtid];
  const data = join(temporaryDirectory('holdfast-built-in-'), 'data');

  await t.test('restore a table of the added shard', async () => {
    await stack.output(...restoreTable);
    assert.deepEqual(await second.query('SELECT id FROM shop.item'), ['1']);
  });

  await t.test('restore the writes that no shard has uploaded yet', async () => {
    await archive(second, 'INSERT INTO shop.item VALUES (2)');
    await succeed(['restore', '--data', data, '--of', stack.dataDir], {});
    const rows = await queryRestored(shardDirectory(data, 1), 'SELECT id FROM shop.item', t.signal);
    assert.deepEqual(rows, [{ id: 1 }, { id: 2 }]);
  });

  await t.test('do not pass their password on to a configured repository', () => {
    assert.ok(!('backup' in storedSecrets(pathsIn(data).secrets)));
  });

  await t.test("are not replaced by another cluster's repository in the settings", async () => {
    // To shard 0, the repository of shard 1 is that of another cluster.
    await second.query('DROP DATABASE shop');
    const other = builtInPaths(pathsIn(shardDirectory(stack.dataDir, 1)).backup);
    const env = {
      BACKUP_REPOSITORY: other.location,
      BACKUP_PASSWORD: readFileSync(other.passwordFile, 'utf8'),
    };
    for (const args of [
      ['--data', stack.dataDir, ...restoreTable],
      ['restore', '--data', `${data}-2`, '--of', stack.dataDir],
    ]) {
      const { stdout, stderr } = await startCli(args, env).ended;
      assert.match(stderr, /backs up to its built-in repository/, stdout + stderr);
    }
    assert.deepEqual(await stack.query("SHOW DATABASES LIKE 'shop'"), []);
  });
});
