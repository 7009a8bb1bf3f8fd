import type { Clock } from '../ports.ts';
import type { MemberControl } from './control.ts';
import { errnoOf } from './session.ts';

const APPLIER = 'performance_schema.replication_applier_status';

const errorsOf = (threads: string): string =>
  `SELECT LAST_ERROR_NUMBER AS errno, LAST_ERROR_MESSAGE AS message FROM ${APPLIER}_by_${threads}
  WHERE CHANNEL_NAME = '' AND LAST_ERROR_NUMBER > 0`;

export const APPLIER_ERRORS_STATEMENT = `${errorsOf('worker')} UNION ALL ${errorsOf('coordinator')}`;

/** The errors with which the applier's threads have stopped. */
export const readApplierErrors = async (
  control: MemberControl,
): Promise<readonly { errno: number; message: string }[]> =>
  (await control.run(APPLIER_ERRORS_STATEMENT)).map(({ errno, message }) => ({
    errno: Number(errno),
    message: String(message),
  }));

const threadsOf = (table: string, condition: string): string =>
  `SELECT PROCESSLIST_ID AS id, ${condition} AS busy
  FROM ${APPLIER}_by_${table} JOIN performance_schema.threads USING (THREAD_ID)
    JOIN performance_schema.replication_connection_status USING (CHANNEL_NAME)
  WHERE CHANNEL_NAME = ''`;

/** Lists the applier's threads, and whether each has a transaction, or waits for the rest of one. */
export const APPLIER_THREADS_STATEMENT = `${threadsOf(
  'coordinator',
  "QUEUEING_TRANSACTION <> '' OR PROCESSING_TRANSACTION <> ''",
)} UNION ALL ${threadsOf('worker', "APPLYING_TRANSACTION <> ''")}`;

const WAIT_MS = 5000;
const POLL_MS = 20;
const ER_NO_SUCH_THREAD = 1094;

/**
 * Kills an applier that is in the middle of a transaction. STOP REPLICA and a shutdown would wait a
 * minute for the rest of a partially received transaction, and forever for a deadlocked worker. The
 * killed applier rolls back at once, and stops with an error. The relay log is kept.
 */
export async function killBusyApplier(control: MemberControl, clock: Clock): Promise<void> {
  const threads = await control.run(APPLIER_THREADS_STATEMENT);
  if (!threads.some(({ busy }) => Number(busy) === 1)) return;
  for (const { id } of threads) {
    try {
      await control.run(`KILL ${Number(id)}`);
    } catch (error) {
      if (errnoOf(error) !== ER_NO_SUCH_THREAD) throw error;
    }
  }
  // Wait for the KILL to take effect. A STOP REPLICA that arrived first would still block.
  const deadline = clock.now() + WAIT_MS;
  while ((await control.status()).applier.running && clock.now() < deadline) {
    await clock.sleep(POLL_MS);
  }
}
