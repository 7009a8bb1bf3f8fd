import { sameGtidSet } from '../../../common/gtid/set.ts';
import type { MemberStatus } from '../../decide/observation.ts';
import type { Row } from '../session.ts';

/**
 * A query that searches MySQL's error log for a recent message about waiting for disk space. The
 * process list cannot reveal a full disk, because a commit that waits for space has no distinct
 * thread state.
 */
const WAITS_FOR_SPACE = `SELECT 1 FROM performance_schema.error_log
  WHERE ERROR_CODE = 'MY-000035' AND LOGGED > NOW() - INTERVAL 15 SECOND LIMIT 1`;

/** Whether InnoDB completed syncs while no commit finished: the disk is either busy or full. */
export const syncsWithoutCommits = (before: MemberStatus, now: MemberStatus): boolean =>
  now.waiting > 0 &&
  (before.isDiskFull === true || now.disk.syncs > before.disk.syncs) &&
  sameGtidSet(before.executed, now.executed);

/** Checks the error log for a recent wait for disk space. */
export async function isDiskFull(run: (sql: string) => Promise<readonly Row[]>): Promise<boolean> {
  return (await run(WAITS_FOR_SPACE)).length > 0;
}
