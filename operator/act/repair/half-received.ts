import { contains } from '../../../common/gtid/set.ts';
import { everything, hasAppliedAll } from '../../decide/observation.ts';
import { needsDemotion } from '../../decide/roles.ts';
import type { MemberControl } from '../../mysql/control.ts';
import { follow } from '../../mysql/source.ts';
import { controlOf, type Context } from '../context.ts';
import type { Promotion } from '../promotion.ts';
import { unblockApplier } from './unblock-applier.ts';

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

/** How long the temporary replication connection may take, and the interval of later checks, ms. */
const CHECK_MS = 1000;
/** After this long, the promotion continues even though the rollback has not finished, ms. */
const ROLLBACK_MS = 300_000;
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
  const control = controlOf(context, name);
  if (!hasAppliedAll(status)) return;
  if (!(await isHalfReceived(control))) return;
  // Do not use an old primary as the temporary replication source. It may have unacknowledged
  // commits that its status does not list. Replicating those commits could overwrite newer,
  // acknowledged writes.
  const other = followers.find(
    (one) => !needsDemotion(one.status) && contains(status.executed, everything(one)),
  );
  if (other === undefined) return warnStuck(context, name);
  context.journal.note(
    'PARTIAL_TRANSACTION',
    `${name} is rolling back a partially received transaction`,
  );
  // There is only one attempt, so it must not depend on the sync proxy.
  await follow(control.withoutProxy(), controlOf(context, other.name).address, status);
  if (!(await untilRolledBack(context, name))) warnStuck(context, name);
  await control.fence(await control.status());
}

const isHalfReceived = async (control: MemberControl): Promise<boolean> =>
  Number((await control.run(HALF_RECEIVED))[0]?.['half']) === 1;

/**
 * Waits for the rollback. The applier first executes all rows that it has received, and would stop
 * with an error if a client changed one of them in the meantime.
 * @returns false if the transaction may still be open
 */
async function untilRolledBack(context: Context, name: string): Promise<boolean> {
  const { clock, watch } = context;
  const control = controlOf(context, name);
  const deadline = clock.now() + ROLLBACK_MS;
  let checkAt = clock.now() + CHECK_MS + watch.graceMs(name);
  while (Number((await control.run(LEFT_OVER))[0]?.['left_over']) > 0) {
    await clock.sleep(POLL_MS);
    if (clock.now() < checkAt) continue;
    const status = await control.status();
    if (!status.applier.running) return true;
    if (clock.now() > deadline || (await isHalfReceived(control))) return false;
    await unblockApplier(context, { name, status });
    checkAt = clock.now() + CHECK_MS;
  }
  return true;
}

const warnStuck = ({ journal }: Context, name: string): void =>
  journal.warn(
    'PARTIAL_TRANSACTION_STUCK',
    `${name} cannot roll back an incomplete transaction, so some rows may stay ` +
      'locked. When all members are back, run: npx holdfast switchover',
  );
