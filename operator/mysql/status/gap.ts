import { contains, type GtidSet, ofServer } from '../../../common/gtid/set.ts';
import type { MemberStatus } from '../../decide/observation.ts';
import type { RawStatus } from './raw-status.ts';

/** The value of {@link MemberStatus.gap} for a member whose GTID set was reset. */
export const WAS_RESET = 'its GTID set was reset (RESET BINARY LOGS AND GTIDS)';

/** A subquery of the member status query that counts the replication filters. */
export const FILTERS = `(SELECT COUNT(*) FROM performance_schema.replication_applier_filters
  WHERE CHANNEL_NAME = '' AND FILTER_RULE <> '')`;

/**
 * Returns why a member's GTID set does not match the member's data, or undefined if they match.
 *
 * To detect a GTID reset, this function uses the epoch row, which holds the server UUID of the last
 * promoted primary. The GTID set normally contains `UUID:1`. The set counts as reset if it has
 * neither `UUID:1` nor any GTID of another server. The second condition excludes a restored backup,
 * which lacks `UUID:1` but keeps the original cluster's GTIDs.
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
 * Whether a primary's GTID set was reset between two polls. {@link gapIn} detects a reset by the
 * absence of transaction number 1, and so misses the reset once a new commit reuses that number.
 * This function checks instead whether the set has lost GTIDs. A loss across a restart is not a
 * reset: the member then has older data, and its GTID set matches that data.
 */
export const wasResetBetween = (before: MemberStatus, after: MemberStatus): boolean =>
  after.wroteSinceStart &&
  after.serverUuid === before.serverUuid &&
  after.row?.epoch === before.row?.epoch &&
  !contains(after.executed, before.executed);
