import { type GtidSet, ofServer } from '../../common/gtid.ts';
import type { RawStatus } from './status.ts';

/** The number of replication filters, as part of the status statement. */
export const FILTERS = `(SELECT COUNT(*) FROM performance_schema.replication_applier_filters
  WHERE CHANNEL_NAME = '' AND FILTER_RULE <> '')`;

/**
 * Why a member's GTID set does not describe its data; undefined when it does.
 *
 * Whoever has an epoch row has the first transaction of its writer. After a reset it has not, and
 * has at most later transactions of that writer. A restored backup has a row without a transaction,
 * but also the GTIDs of the cluster that it came from.
 */
export function gapIn(
  { row, serverUuid, filters = 0 }: RawStatus,
  executed: GtidSet,
): string | undefined {
  if (row === null) return undefined;
  const writer = row.serverUuid;
  const isReset =
    executed.get(writer)?.[0]?.first !== 1 && ofServer(executed, writer).size === executed.size;
  if (isReset) return 'its GTID set was reset (RESET BINARY LOGS AND GTIDS)';
  // A filtered transaction is committed without its rows.
  return filters > 0 && writer !== serverUuid ? 'it has a replication filter' : undefined;
}
