import type { AnsweringMember } from '../decide/observation.ts';
import { controlOf } from './context.ts';
import type { Context } from './context.ts';
import { closeClients } from './demote.ts';

/** The warning is not repeated within this many events. */
const RECENT = 4;

/** Whether the applier waits for a metadata lock, or has timed out on a row lock. */
const IS_BLOCKED = `SELECT (
  EXISTS (SELECT 1 FROM information_schema.processlist
    WHERE USER = 'system user' AND (STATE LIKE 'Waiting for%lock' OR STATE LIKE '%table flush'))
  OR EXISTS (SELECT 1 FROM performance_schema.replication_applier_status_by_worker
    WHERE APPLYING_TRANSACTION_RETRIES_COUNT > 0)) AS blocked`;

/**
 * Disconnects the clients of a replica if its applier waits for a lock. An election needs that
 * applier, and a long read or a forgotten lock would keep the whole cluster without a primary.
 */
export async function unblockApplier(
  context: Context, { name, status }: AnsweringMember,
): Promise<void> {
  const control = controlOf(context, name);
  const [row] = await control.run(IS_BLOCKED);
  if (Number(row?.['blocked']) !== 1) return;
  const text = `${name} disconnects its clients: replication is waiting for a lock`;
  if (!context.journal.events.slice(-RECENT).some((event) => event.text === text)) {
    context.journal.warn(text);
  }
  await closeClients(context, control);
  if (!status.offline && status.superReadOnly) await control.openAsReplica();
}
