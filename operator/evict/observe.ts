import { readActivity } from '../diagnose/take-sample.ts';
import type { AdminSession } from '../mysql/session.ts';
import type { Applying } from './decide.ts';

const DEADLINE_MS = 5000;
/** Listing locks is expensive, so a worker is examined only after this long in one transaction. */
const SLOW_SECONDS = 0.1;

const BUSY_WORKERS = `SELECT PROCESSLIST_ID AS session,
  TIMESTAMPDIFF(MICROSECOND, APPLYING_TRANSACTION_START_APPLY_TIMESTAMP, NOW(6)) / 1e6 AS seconds
FROM performance_schema.replication_applier_status_by_worker
JOIN performance_schema.threads USING (THREAD_ID)
WHERE CHANNEL_NAME = '' AND APPLYING_TRANSACTION <> ''`;

/**
 * Reads what a replica's applier may be waiting for.
 * @param isSuspect examines a busy worker however young its transaction is
 * @returns undefined if no worker is slow
 * @throws DeadlineError if a query times out, or SessionError if it fails
 */
export async function readApplying(
  session: AdminSession,
  isSuspect: boolean,
): Promise<Applying | undefined> {
  const rows = await session.query(BUSY_WORKERS, DEADLINE_MS);
  const workers = rows.map((row) => ({
    session: Number(row['session']),
    seconds: Number(row['seconds']),
  }));
  if (!workers.some(({ seconds }) => isSuspect || seconds >= SLOW_SECONDS)) return undefined;
  return { ...(await readActivity(session)), workers };
}
