import { FENCED_HOST } from '../../common/names.ts';
import type { ReachableMember } from '../decide/observation.ts';
import type { MemberControl } from '../mysql/control.ts';
import { controlOf, type Context } from './context.ts';
import { closeClients } from './demote.ts';

/** The CLIENTS_DISCONNECTED warning is not logged again if it is among this many latest events. */
const RECENT = 4;
const STATEMENT_MS = 5000;

const WORKERS = `SELECT THREAD_ID FROM performance_schema.replication_applier_status_by_worker
  WHERE THREAD_ID IS NOT NULL`;

/**
 * Queries what holds up the applier. `blocked`: it waits for a metadata lock, or for a row lock
 * that none of its workers holds. `delay`: the remaining seconds of SOURCE_DELAY.
 */
const IS_BLOCKED = `SELECT (
  EXISTS (SELECT 1 FROM performance_schema.processlist
    WHERE USER = 'system user' AND (STATE LIKE 'Waiting for%lock' OR STATE LIKE '%table flush'))
  OR EXISTS (SELECT 1 FROM performance_schema.data_lock_waits
    WHERE REQUESTING_THREAD_ID IN (${WORKERS}) AND BLOCKING_THREAD_ID NOT IN (${WORKERS}))) AS blocked,
  (SELECT REMAINING_DELAY FROM performance_schema.replication_applier_status
    WHERE CHANNEL_NAME = '') AS delay`;

/**
 * Disconnects the clients of a replica if its applier waits for a lock. An election needs that
 * applier, and a long read or a forgotten lock would keep the whole cluster without a primary.
 */
export async function unblockApplier(
  context: Context,
  { name, status }: ReachableMember,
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
 * Sets SOURCE_DELAY to 0. That requires a stopped applier, and MySQL deletes the relay log if the
 * receiver is stopped too, so the receiver runs during the change. The member is fenced, so its
 * receiver cannot connect to any source.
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
