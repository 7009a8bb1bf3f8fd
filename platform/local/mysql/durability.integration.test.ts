import assert from 'node:assert/strict';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';

const OPTIONS = { timeout: 600_000 };
const env = { HOLDFAST_DATABASE_ONLY: 'true' };

/**
 * Asserts that all members use the given `mysql.durability`. With `synced`, a replica leaves the
 * syncs to its proxy, and a primary keeps its 0 or 1, since it receives nothing.
 * With `received`, it must record its guarantor: the member that has its
 * transactions on disk.
 */
async function assertMode(stack: TestStack, mode: string, replica: string): Promise<void> {
  await stack.healthy();
  assert.match(await stack.output('status'), new RegExp(`^durability: ${mode}$`, 'm'));
  await stack.assertEverywhere(
    `SELECT CONCAT(@@sync_relay_log, ' ', SSL_CRL_PATH) LIKE IF(@@read_only, '${replica}', '_ ')
      FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = 'epoch'`,
    ['1'],
  );
}

slowTest(
  'holdfast reload switches mysql.durability from synced to received and back',
  OPTIONS,
  async (t) => {
    const stack = await TestStack.create({ env });
    t.after(() => stack.discard());
    await stack.start();
    await stack.output('reload', '--set', 'mysql.durability=received');
    await assertMode(stack, 'received', '10001 mysql-_');
    await stack.output('reload', '--set', 'mysql.durability=synced');
    await assertMode(stack, 'synced', '0 ');
  },
);

slowTest('restores a backup that was taken with mysql.durability=received', OPTIONS, async (t) => {
  const repository = join(temporaryDirectory('holdfast-durability-'), 'backups');
  const stack = await TestStack.create({ env: { ...env, BACKUP_REPOSITORY: repository } });
  const copy = await TestStack.create({ env });
  t.after(() => Promise.all([stack.discard(), copy.discard()]));
  await stack.start('--set', 'mysql.durability=received');
  await stack.healthy();
  // Make mysql-2 the primary, so that the backup records mysql-2 as the guarantor (the member that
  // has all acknowledged transactions on disk). In the restored cluster, mysql-2 is empty, which
  // must not prevent the election of a primary.
  await stack.output('switchover', 'mysql-2');
  await stack.output('backup');
  await stack.stop();
  await copy.output('restore', '--of', stack.dataDir);
  await copy.start('--set', 'mysql.durability=received');
  await assertMode(copy, 'received', '10001 mysql-_');
});
