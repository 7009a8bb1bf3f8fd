import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type MemberDirectory, runOnFiles } from '../../../servers/mysql/files.ts';

const POLL_MS = 5000;
/** The cleanup runs at least this often, because hard links also expire without a purge. */
const EXPIRE_MS = 3_600_000;

/** Deletes a running member's obsolete hard links to binary logs, as its pod does on Kubernetes. */
export async function dropOldBinlogs(
  directory: MemberDirectory,
  signal: AbortSignal,
): Promise<void> {
  // mysqld rewrites the index when it purges.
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
