import { FENCED_HOST } from '../../../common/names.ts';
import type { ReachableMember } from '../../decide/observation.ts';
import type { MemberControl } from '../../mysql/control.ts';
import { controlOf, type Context } from '../context.ts';
import { closeClients } from '../demote.ts';

/**
 * How many of the latest operator events are searched for an identical CLIENTS_DISCONNECTED
 * warning, to avoid logging a duplicate.
 */
const RECENT = 4;
const STATEMENT_MS = 5000;

const WORKERS = `SELECT THREAD_ID FROM performance_schema.replication_applier_status_by_worker
  WHERE THREAD_ID IS NOT NULL`;

/**
 * The query that finds what holds up the replication applier. The column `blocked` is true if the
 * applier waits for a metadata lock, or for a row lock held outside its own worker threads. The
 * column `delay` is the remaining SOURCE_DELAY in seconds.
 */
const IS_BLOCKED = `SELECT (
  EXISTS (SELECT 1 FROM performance_schema.processlist
    WHERE USER = 'system user' AND (STATE LIKE 'Waiting for%lock' OR STATE LIKE '%table flush'))
  OR EXISTS (SELECT 1 FROM performance_schema.data_lock_waits
    WHERE REQUESTING_THREAD_ID IN (${WORKERS}) AND BLOCKING_THREAD_ID NOT IN (${WORKERS}))) AS blocked,
  (SELECT REMAINING_DELAY FROM performance_schema.replication_applier_status
    WHERE CHANNEL_NAME = '') AS delay`;

/**
 * Disconnects a replica's clients if the replica's applier is waiting for a lock. A failover waits
 * for that applier, so a client's long read or forgotten lock would leave the cluster without a
 * primary.
 */
export async function unblockApplier(
  context: Context,
  { name, status }: Pick<ReachableMember, 'name' | 'status'>,
): Promise<void> {
  const control = controlOf(context, name);
  const [row] = await control.run(IS_BLOCKED);
  if (Number(row?.['delay']) > 0 && status.receiver.host === FENCED_HOST) {
    context.journal.warn(
      'SOURCE_DELAY_REMOVED',
      `Removing SOURCE_DELAY from ${name}: the failover needs its transactions now`,
    );
    return removeDelay(control);
  }
  if (Number(row?.['blocked']) !== 1) return;
  const text = `Disconnecting the clients of ${name}: replication is waiting for a lock`;
  if (!context.journal.events.slice(-RECENT).some((event) => event.text === text)) {
    context.journal.warn('CLIENTS_DISCONNECTED', text);
  }
  await closeClients(context, control);
  if (!status.offline && status.superReadOnly) await control.openAsReplica();
}

/**
 * Sets SOURCE_DELAY to 0, which requires stopping the applier thread. The receiver thread is
 * started for the duration of the change, because MySQL deletes the relay log if both threads are
 * stopped. The receiver cannot reach the old primary, because a fenced member cannot connect to any
 * source.
 */
async function removeDelay(control: MemberControl): Promise<void> {
  await control.startReceiver();
  for (const statement of [
    'STOP REPLICA SQL_THREAD',
    'CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0',
    'START REPLICA SQL_THREAD',
  ])
    await control.run(`${statement} FOR CHANNEL ''`, STATEMENT_MS);
  await control.stopReceiver();
}
