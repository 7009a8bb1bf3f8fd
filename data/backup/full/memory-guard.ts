import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';

const MIB = 2 ** 20;
const POLL_MS = 50;
/** What a temporary mysqld can allocate between two polls. */
const MARGIN_BYTES = 64 * MIB;

/**
 * Cancels a full backup shortly before the container reaches its memory limit. With cgroup v2, the
 * kernel would then kill every process of the container, and so stop binlog archiving too.
 * @param cgroup the container's cgroup. Outside a container, and with cgroup v1, it has no limit file.
 */
export function guardMemory(backup: AbortController, cgroup = '/sys/fs/cgroup'): Disposable {
  const read = (file: string): string => readFileSync(join(cgroup, file), 'utf8');
  const limit = existsSync(join(cgroup, 'memory.max')) ? Number(read('memory.max')) : NaN;
  const check = (): void => {
    // The page cache also counts against the limit, but the kernel reclaims it first.
    const anonymous = Number(/^anon (\d+)$/m.exec(read('memory.stat'))?.[1] ?? 0);
    if (anonymous < limit - MARGIN_BYTES) return;
    backup.abort(
      new Problem(
        `The full backup was canceled because it nearly reached the container's memory limit of ${Math.round(limit / MIB)} MiB. ` +
          'Raise backup.resources.memory. The backup is retried automatically.',
        { code: 'BACKUP_FAILED' },
      ),
    );
  };
  const poll = Number.isNaN(limit) ? undefined : setInterval(check, POLL_MS);
  return { [Symbol.dispose]: () => clearInterval(poll) };
}
