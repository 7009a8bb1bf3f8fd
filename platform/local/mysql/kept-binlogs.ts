import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type MemberDirectory, runOnFiles } from '../../../common/servers/mysql/files.ts';

/** The operator expects a purge to free its space within seconds. */
const POLL_MS = 2000;
/**
 * The longest interval between cleanups. Preserved binary logs also expire by age, even if mysqld
 * purges nothing.
 */
const EXPIRE_MS = 3_600_000;

/**
 * Periodically deletes purged or expired binary logs from `binlogs-kept/`, until the signal aborts.
 * That directory preserves binary logs as hard links.
 */
export async function dropOldBinlogs(
  directory: MemberDirectory,
  signal: AbortSignal,
): Promise<void> {
  // mysqld rewrites binlog.index when it purges binary logs, so that file's modification time
  // reveals a purge.
  const changedAt = (): number | undefined =>
    statSync(join(directory.data, 'binlog.index'), { throwIfNoEntry: false })?.mtimeMs;
  let last = { changedAt: changedAt(), at: performance.now() };
  while (await sleep(POLL_MS, true, { signal }).catch(() => false)) {
    const now = { changedAt: changedAt(), at: performance.now() };
    if (now.changedAt === last.changedAt && now.at - last.at < EXPIRE_MS) continue;
    last = now;
    // A failure is ignored here. The member's next start repeats the cleanup, and reports errors.
    await runOnFiles(directory, 'drop_old_binlogs', { signal }).catch(() => undefined);
  }
}
