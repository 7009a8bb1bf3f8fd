import type { Clock } from '../../ports.ts';
import type { MemberControl } from '../control.ts';
import type { AdminSession } from '../session.ts';

/**
 * If the operator hangs, mysqld drops the operator's request for the global read lock after this
 * many seconds.
 */
const LIFETIME_S = 10;
const QUICK_MS = 2000;
const POLL_MS = 5;

const IS_QUEUED = `SELECT COUNT(*) AS queued FROM performance_schema.processlist
  WHERE ID = ? AND STATE LIKE 'Waiting for%'`;

/**
 * Runs a task while no session can begin a write, by requesting the global read lock. A commit that
 * awaits a replica's acknowledgment may block the lock request, but later writes still queue behind
 * the request.
 * System variables cannot achieve this: accounts with CONNECTION_ADMIN can log in despite
 * `offline_mode`, and `super_read_only` cannot be set while a commit is waiting.
 */
export const behindWriteBarrier = <T>(
  control: MemberControl,
  clock: Clock,
  task: () => Promise<T>,
): Promise<T> =>
  control.inOwnSession(async (session) => {
    await requestReadLock(control, clock, session);
    return task();
  });

/**
 * Requests the global read lock, and returns once it is granted or queued. Either state blocks new
 * writes.
 */
async function requestReadLock(
  control: MemberControl,
  clock: Clock,
  session: AdminSession,
): Promise<void> {
  await session.query(
    `SET SESSION wait_timeout = ${LIFETIME_S}, SESSION lock_wait_timeout = ${LIFETIME_S}`,
    QUICK_MS,
  );
  const granted = session.query('FLUSH TABLES WITH READ LOCK', LIFETIME_S * 1000).then(() => true);
  while (!(await Promise.race([granted, clock.sleep(POLL_MS)]))) {
    const [row] = await control.run(IS_QUEUED, QUICK_MS, [session.id]);
    if (Number(row?.['queued']) > 0) return;
  }
}
