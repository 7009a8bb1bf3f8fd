import type { AdminSession } from '../mysql/session.ts';
import type { Clock, SyncProxyAccess } from '../ports.ts';

/** The delay before a failed request is repeated, as when the sync proxy is down, ms. */
const RETRY_MS = 5000;

/**
 * Waits until a member's sync proxy reports that mysqld is exiting. Each request follows the session's
 * login and ends with the session, so a late report cannot concern an earlier mysqld. Never rejects.
 * @returns false if the session has ended first
 */
export async function untilExitReported(
  session: AdminSession,
  untilExit: NonNullable<SyncProxyAccess['untilExit']>,
  clock: Clock,
): Promise<boolean> {
  const ended = new AbortController();
  void session.lost.then(() => ended.abort());
  while (session.alive) {
    try {
      await untilExit(ended.signal);
      return session.alive;
    } catch {
      await clock.sleep(RETRY_MS, ended.signal).catch(() => undefined);
    }
  }
  return false;
}
