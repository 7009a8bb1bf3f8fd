import assert from 'node:assert/strict';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../proof/harness/directory.ts';
import { TestStack } from '../../../testing/stack.ts';
import { slowTest } from '../../../testing/tiers.ts';

const OPTIONS = { timeout: 600_000 };
const env = { HOLDFAST_DATABASE_ONLY: 'true' };

/**
 * Asserts the durability mode on all members. The primary syncs in either mode. A replica that
 * skips relay log syncs records another member as its guarantor.
 */
async function assertMode(stack: TestStack, mode: string, replica: string): Promise<void> {
  await stack.healthy();
  assert.match(await stack.output('status'), new RegExp(`^durability: ${mode}$`, 'm'));
  await stack.assertEverywhere(
    `SELECT CONCAT(@@sync_relay_log, ' ', SSL_CRL_PATH) LIKE IF(@@read_only, '${replica}', '1 ')
      FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = 'epoch'`,
    ['1'],
  );
}

slowTest('a reload changes mysql.durability in both directions', OPTIONS, async (t) => {
  const stack = await TestStack.create({ env });
  t.after(() => stack.discard());
  await stack.start();
  await stack.output('reload', '--set', 'mysql.durability=received');
  await assertMode(stack, 'received', '10001 mysql-_');
  await stack.output('reload', '--set', 'mysql.durability=synced');
  await assertMode(stack, 'synced', '1 ');
});

slowTest('restores a backup that was taken with mysql.durability=received', OPTIONS, async (t) => {
  const repository = join(temporaryDirectory('holdfast-durability-'), 'backups');
  const stack = await TestStack.create({ env: { ...env, BACKUP_REPOSITORY: repository } });
  const copy = await TestStack.create({ env });
  t.after(() => Promise.all([stack.discard(), copy.discard()]));
  await stack.start('--set', 'mysql.durability=received');
  await stack.healthy();
  // Makes mysql-2 the guarantor in the backup. The restored cluster must elect its first primary
  // without it.
  await stack.output('switchover', 'mysql-2');
  await stack.output('backup');
  await stack.stop();
  await copy.output('restore', '--of', stack.dataDir);
  await copy.start('--set', 'mysql.durability=received');
  await assertMode(copy, 'received', '10001 mysql-_');
});
