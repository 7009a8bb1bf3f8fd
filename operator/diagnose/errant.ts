import { EMPTY_GTID_SET, ofServer, subtract, type GtidSet } from '../../common/gtid/set.ts';
import type { ReachableMember, MemberObservation } from '../decide/observation.ts';

/**
 * Returns a member's errant transactions: those that the primary never had. A replica can apply a
 * commit while the primary is still waiting for the acknowledgment. Such a commit is not yet in the
 * primary's GTID set, but does not count as errant. Has no side effects.
 */
export function errantOn(
  { status, errantMs }: MemberObservation,
  primary: ReachableMember | undefined,
): GtidSet {
  if (status === undefined || primary === undefined || errantMs === 0) return EMPTY_GTID_SET;
  const { executed, waiting, serverUuid } = primary.status;
  const extra = subtract(status.executed, executed);
  return waiting === 0 ? extra : subtract(extra, ofServer(extra, serverUuid));
}
