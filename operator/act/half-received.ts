import { contains } from '../../common/gtid/set.ts';
import { everything, hasAppliedAll } from '../decide/observation.ts';
import { needsDemotion } from '../decide/roles.ts';
import { follow } from '../mysql/source.ts';
import { controlOf, type Context } from './context.ts';
import type { Promotion } from './promotion.ts';

/** Whether a member has received only a part of its last transaction: 1 or 0. */
const HALF_RECEIVED = `SELECT QUEUEING_TRANSACTION <> '' AS half
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;

const busy = (table: string, column: string): string => `EXISTS (SELECT 1
  FROM performance_schema.${table} WHERE CHANNEL_NAME = '' AND ${column} <> '')`;
/**
 * Returns 1 if a replication thread still holds the partially received transaction, and otherwise
 * 0. The query checks the receiver and the coordinator as well as the workers, because a worker
 * gets a transaction only when the first row arrives. Polling INNODB_TRX would return stale data,
 * because MySQL refreshes that table only after 100 ms without a read.
 */
const LEFT_OVER = `SELECT ${busy('replication_connection_status', 'QUEUEING_TRANSACTION')}
  OR ${busy('replication_applier_status_by_coordinator', 'PROCESSING_TRANSACTION')}
  OR ${busy('replication_applier_status_by_worker', 'APPLYING_TRANSACTION')} AS left_over`;

/**
 * How long the promotion waits for the partially received transaction to roll back, ms. If a large
 * rollback takes longer, the promotion continues anyway.
 */
const WAIT_MS = 500;
const POLL_MS = 5;

/**
 * Rolls back a transaction that the new primary received only in part from the failed primary.
 * Otherwise the applier thread would wait for the rest, and keep the changed rows locked forever.
 * MySQL rolls such a transaction back when data arrives from another source. So the new primary
 * briefly replicates from another member. That member must have no transactions that the new
 * primary lacks.
 */
export async function dropHalfReceived(
  context: Context,
  { name, status, followers }: Promotion,
): Promise<void> {
  const { clock, journal } = context;
  const control = controlOf(context, name);
  if (!hasAppliedAll(status)) return;
  if (Number((await control.run(HALF_RECEIVED))[0]?.['half']) !== 1) return;
  // Do not use an old primary as the temporary replication source. It may have unacknowledged
  // commits that its status does not list. Replicating those commits could overwrite newer,
  // acknowledged writes.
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
  // There is only one attempt, so it must not depend on the sync proxy.
  await follow(control.withoutProxy(), controlOf(context, other.name).address, status);
  const until = clock.now() + WAIT_MS;
  while (Number((await control.run(LEFT_OVER))[0]?.['left_over']) > 0 && clock.now() < until) {
    await clock.sleep(POLL_MS);
  }
  await control.fence(await control.status());
}
