import { contains, type GtidSet, ofServer } from '../../common/gtid/set.ts';
import type { MemberStatus } from '../decide/observation.ts';
import type { RawStatus } from './raw-status.ts';

/** The value of {@link MemberStatus.gap} for a member whose GTID set was reset. */
export const WAS_RESET = 'its GTID set was reset (RESET BINARY LOGS AND GTIDS)';

/** The number of replication filters, as part of the status statement. */
export const FILTERS = `(SELECT COUNT(*) FROM performance_schema.replication_applier_filters
  WHERE CHANNEL_NAME = '' AND FILTER_RULE <> '')`;

/**
 * Explains why a member's GTID set does not describe its data; undefined when it does.
 *
 * A member with an epoch row normally has transaction 1 of the server that wrote the row. After a
 * GTID reset it lacks that transaction, and has only later ones of that server, if any. A restored
 * backup also lacks it, but is told apart by the GTIDs of its original cluster.
 */
export function gapIn(
  { row, serverUuid, filters = 0 }: RawStatus,
  executed: GtidSet,
): string | undefined {
  if (row === null) return undefined;
  const writer = row.serverUuid;
  const isReset =
    executed.get(writer)?.[0]?.first !== 1 && ofServer(executed, writer).size === executed.size;
  if (isReset) return WAS_RESET;
  // A replication filter commits a transaction's GTID without its rows, so the replica's GTID set
  // overstates its data.
  return filters > 0 && writer !== serverUuid ? 'it has a replication filter' : undefined;
}

/**
 * Whether a primary's GTID set was reset between two of its statuses. {@link gapIn} misses that as
 * soon as a new commit has taken the number 1. A set that shrank across a restart is not reported:
 * that is an older copy of the data, whose GTIDs are still right.
 */
export const wasResetBetween = (before: MemberStatus, after: MemberStatus): boolean =>
  after.wroteSinceStart &&
  after.serverUuid === before.serverUuid &&
  after.row?.epoch === before.row?.epoch &&
  !contains(after.executed, before.executed);
