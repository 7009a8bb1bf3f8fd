import { renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { until } from '../../../common/async/wait.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { fetchJson } from '../../../common/system/http.ts';
import { signalProcess } from '../../../common/system/processes.ts';
import type { BackupView } from '../../../data/backup/status.ts';
import { primaryOf, withSql } from '../../../drills/stack/members.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { portsFrom } from '../../../platform/local/stack/layout.ts';

/* The operations that the `large-database` benchmark times. */

/** A generous timeout, whose only purpose is to end a hung benchmark. */
export const TIMEOUT_MS = 4 * 3600 * 1000;
const POLLING = { timeoutMs: TIMEOUT_MS, everyMs: 500 };
const STATUS_MS = 10_000;

const backupStatus = async ({ basePort }: Stack): Promise<BackupView> =>
  (await fetchJson(portsFrom(basePort).backup, '/status', STATUS_MS)) as BackupView;

/** Waits until every transaction committed so far can be restored from the backup. */
export async function binlogsUploaded(stack: Stack, signal: AbortSignal): Promise<void> {
  const now = new Date().toISOString();
  using primary = await stack.root(await primaryOf(stack, signal));
  await until({ ...POLLING, what: 'The upload of the binary logs', signal }, async () => {
    // Commit a transaction to trigger an upload. Otherwise, the next upload would be a minute
    // later.
    await primary.query('CREATE DATABASE IF NOT EXISTS bulk');
    return ((await backupStatus(stack)).restorableUntil ?? '') > now;
  });
}

/**
 * Purges the binary logs, as their expiry would after three days. Otherwise an empty member could
 * replay them instead of being cloned.
 */
export async function purgeBinlogs(stack: Stack): Promise<void> {
  for (const name of stack.memberNames) {
    using sql = await stack.root(name);
    await sql.query('FLUSH LOCAL BINARY LOGS');
    const [logs] = await sql.query<RowDataPacket[]>('SHOW BINARY LOGS');
    await sql.query('PURGE BINARY LOGS TO ?', [logs.at(-1)?.['Log_name']]);
  }
}

/** Deletes a replica's data, and waits until the replica has been cloned and has caught up. */
export async function reseed(stack: Stack, signal: AbortSignal): Promise<void> {
  const primary = await primaryOf(stack, signal);
  const name = stack.memberNames.find((one) => one !== primary) ?? '';
  const { pid } = (await stack.process(name)) ?? {};
  if (pid === undefined) throw new Error(`${name} is not running.`);
  // Move the data away first: the supervisor restarts mysqld faster than gigabytes can be deleted.
  const lost = join(stack.dataDir, 'lost');
  renameSync(memberDirectory(join(stack.dataDir, name)).data, lost);
  signalProcess(pid, 'SIGKILL');
  await rm(lost, { recursive: true, maxRetries: 3 });
  const cloned = "SELECT 1 FROM performance_schema.clone_status WHERE STATE = 'Completed'";
  await until({ ...POLLING, what: `The re-seed of ${name}`, signal }, () =>
    withSql(stack, name, async (sql) => (await sql.query<RowDataPacket[]>(cloned))[0].length > 0),
  );
  await stack.waitForHealth(TIMEOUT_MS, signal);
}

/**
 * Waits until a full backup is verified, and the repository's subsequent prune and integrity check
 * have finished.
 */
export const backupIdle = (stack: Stack, signal: AbortSignal): Promise<true> =>
  until({ ...POLLING, what: 'The end of the backup', signal }, async () => {
    const { provenAt, work } = await backupStatus(stack);
    return provenAt !== null && work === null;
  });
