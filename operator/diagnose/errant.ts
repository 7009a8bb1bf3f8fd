import { EMPTY_GTID_SET, ofServer, subtract, type GtidSet } from '../../common/gtid/set.ts';
import type { ReachableMember, MemberObservation } from '../decide/observation.ts';

/**
 * The transactions that a member has and the primary never had. A commit that still waits on the
 * primary is not among them, although replicas may have applied it already. Pure.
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
