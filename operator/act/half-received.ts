import { contains } from '../../common/gtid/set.ts';
import { everything, hasAppliedAll } from '../decide/observation.ts';
import { needsDemotion } from '../decide/roles.ts';
import { controlOf, type Context } from './context.ts';
import type { Promotion } from './promotion.ts';

/** Whether a member has received only a part of its last transaction: 1 or 0. */
const HALF_RECEIVED = `SELECT QUEUEING_TRANSACTION <> '' AS half
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;

const busy = (table: string, column: string): string => `EXISTS (SELECT 1
  FROM performance_schema.${table} WHERE CHANNEL_NAME = '' AND ${column} <> '')`;
/**
 * Whether a replication thread still holds the incomplete transaction: 1 or 0. Checking the workers
 * is not enough, since they get a transaction only when its first row arrives. INNODB_TRX is
 * unsuitable too: MySQL refreshes it only when it has not been read for 100 ms.
 */
const LEFT_OVER = `SELECT ${busy('replication_connection_status', 'QUEUEING_TRANSACTION')}
  OR ${busy('replication_applier_status_by_coordinator', 'PROCESSING_TRANSACTION')}
  OR ${busy('replication_applier_status_by_worker', 'APPLYING_TRANSACTION')} AS left_over`;

/** How long the promotion waits for the rollback, ms. A large rollback takes longer. */
const WAIT_MS = 500;
const POLL_MS = 5;

/**
 * Rolls back a transaction that the old primary sent only partly before it failed. The new
 * primary's applier would wait for the rest and keep the changed rows locked forever. An applier
 * rolls back as soon as it receives from another source, so the member briefly replicates from one
 * of its future replicas that has no additional transactions.
 */
export async function dropHalfReceived(
  context: Context,
  { name, status, followers }: Promotion,
): Promise<void> {
  const { clock, journal } = context;
  const control = controlOf(context, name);
  if (!hasAppliedAll(status)) return;
  if (Number((await control.run(HALF_RECEIVED))[0]?.['half']) !== 1) return;
  // Do not use an old primary as the temporary source. It would also send its unacknowledged
  // commits, which its status does not list and which could overwrite newer acknowledged writes.
  const other = followers.find(
    (one) => !needsDemotion(one.status) && contains(status.executed, everything(one)),
  );
  if (other === undefined) {
    return journal.warn(
      'PARTIAL_TRANSACTION_STUCK',
      `${name} cannot roll back an incomplete transaction, so some rows may stay ` +
        'locked. When all members are back, run: npx holdfast switchover',
    );
  }
  journal.note('PARTIAL_TRANSACTION', `${name} is rolling back a partially received transaction`);
  await control.follow(controlOf(context, other.name).address, status);
  const until = clock.now() + WAIT_MS;
  while (Number((await control.run(LEFT_OVER))[0]?.['left_over']) > 0 && clock.now() < until) {
    await clock.sleep(POLL_MS);
  }
  await control.fence(await control.status());
}
