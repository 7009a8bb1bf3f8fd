import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { assignUserIds, ONE_PROJECT, whyNoAssignedIds } from '../../charts-ts/testing/user-ids.ts';
import { makeAuthority } from '../../common/security/certificate.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { IMAGE, Installation, MYSQL_ONLY } from '../../testing/kubernetes/fixtures/installation.ts';
import { asRoot } from '../../testing/kubernetes/fixtures/tls.ts';
import { backupSecret, startS3Pod } from './testing/s3-pod.ts';

/* Backup and restore with a private CA, a ServiceAccount and arbitrary user IDs. */

const STORE = 'holdfast-backup-store';
const AUTHORITY = await makeAuthority();
const ACCOUNT = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'cloud' } };
const COUNT = 'SELECT COUNT(*), MAX(id) FROM ledger';
const OPTIONS = `SELECT @@global.sql_mode, @@global.time_zone, @@global.collation_server`;
const SHOP_HASH = "SELECT HEX(authentication_string) FROM mysql.user WHERE User = 'shop'";
const STEP = { timeoutMs: 120_000 };
const fixedIds = whyNoAssignedIds();

async function install(t: TestContext, role: 'backup' | 'restore', ...settings: string[]) {
  const installation = new Installation(
    `holdfast-${role}`,
    [...MYSQL_ONLY, ...(fixedIds ? [] : ONE_PROJECT), `${role}.serviceAccount=cloud`, ...settings],
    [ACCOUNT, backupSecret(AUTHORITY)],
  );
  await installation.prepare(t);
  if (fixedIds)
    await t.test(`the pods of the ${role} installation run with arbitrary user IDs`, {
      skip: fixedIds,
    });
  else await assignUserIds(t, installation.namespace);
  await installation.apply();
  await installation.healthy();
  const { spec } = await installation.get('pods', role === 'backup' ? 'backup-0' : 'mysql-0');
  assert.equal(spec.serviceAccountName, 'cloud');
  return installation;
}

/** Inserts rows, and retries until all are acknowledged. */
function write(installation: Installation, ...ids: readonly number[]): Promise<void> {
  const sql = ids.map((id) => `INSERT IGNORE INTO ledger VALUES (${id})`).join('; ');
  return installation.until(sql, () => installation.query(sql).then(() => true), 3000);
}

/** Recreates the backup pod, and waits until it has uploaded. @returns what status says of its origin */
async function originAfterRestart(installation: Installation): Promise<string> {
  await installation.restart('statefulset/backup');
  await installation.backedUp();
  const { backup } = await kubernetesStack(installation.namespace).status();
  return backup?.origin ?? 'none';
}

test('a backup restores a dropped table into a new installation, which runs independently of the original installation', async (t) => {
  t.after(() => removeNamespace(STORE));
  const repository = await startS3Pod(STORE, IMAGE, AUTHORITY);
  const old = await install(
    t,
    'backup',
    `backup.repository=${repository}`,
    'mysql.config.sql_mode=NO_ZERO_DATE',
    'mysql.config.default_time_zone=Europe/Berlin',
    'mysql.config.collation_server=utf8mb4_bin',
  );
  await old.untilStatus('A verified backup', ({ backup }) => typeof backup?.provenAt === 'string');

  const from = new Date().toISOString();
  await old.query('CREATE TABLE ledger (id INT PRIMARY KEY)');
  await old.query('CREATE EVENT daily ON SCHEDULE EVERY 1 DAY DO DO 1');
  await old.holdfast('database', 'create', 'shop');
  const hash = await asRoot(old, await old.primary(), SHOP_HASH);
  await write(old, 1, 2, 3);
  await old.run(['delete', 'pod', await old.primary()], STEP);
  await write(old, 4, 5, 6);
  await old.query('DROP TABLE ledger');
  await old.backedUp();
  assert.match(await old.holdfast('backup', 'list'), /restored to any point in time/);
  const found = await old.holdfast('backup', 'changes', '--from', from);
  const [, mistake] = /(\S+:\d+) {2}DROP TABLE/.exec(found) ?? assert.fail(found);

  const source = [
    `restore.repository=${repository}`,
    `restore.until=${mistake}`,
    'restore.staging=true',
  ];
  const restored = await install(t, 'restore', ...source);
  assert.equal(await restored.query(COUNT), '6\t6\n');

  assert.notEqual(await asRoot(restored, await restored.primary(), SHOP_HASH), hash);
  assert.match(await restored.holdfast('database', 'create', 'shop'), /^mysql:\/\/shop:/m);

  const log = await restored.run(['logs', 'mysql-0', '-c', 'restore'], STEP);
  assert.match(log, /^ {2}sql_mode = "NO_ZERO_DATE"[^]*events are held/m);
  await restored.untilStatus('Held events', ({ operator }) => operator?.eventsHeld === true);
  assert.match(await restored.holdfast('resume', '--events'), /are released/);

  // A restore of the namespace's objects, as by Velero, gives the ServiceAccount a new UID.
  assert.equal(await originAfterRestart(old), 'none');
  await old.run(['delete', 'serviceaccount', 'cloud'], STEP);
  await old.run(['create', 'serviceaccount', 'cloud'], STEP);
  assert.match(await originAfterRestart(old), /is a copy of.*-n holdfast-backup backup adopt/);
  assert.match(await old.holdfast('backup', 'adopt'), /has adopted the backups/);

  await old.holdfast('restore', 'table', 'holdfast.ledger', '--before', mistake);
  assert.equal(await old.query(COUNT), '6\t6\n');
  await old.remove();

  // Losing the first member's volume must not trigger another restore: the others have newer data.
  await write(restored, 7);
  await restored.delete('claims', 'data-mysql-0');
  await restored.run(['delete', 'pod', 'mysql-0'], STEP);
  await restored.healthy();
  await restored.holdfast('switchover', 'mysql-0');
  assert.equal(await restored.query(COUNT), '7\t7\n');
  assert.equal(await restored.query(OPTIONS), 'NO_ZERO_DATE\tEurope/Berlin\tutf8mb4_bin\n');
});
