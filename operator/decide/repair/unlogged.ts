import { EMPTY_GTID_SET, ofServer, subtract, type GtidSet } from '../../../common/gtid/set.ts';
import { type UnloggedMark, FOREIGN_ROWS } from '../../../common/mysql/unlogged-mark.ts';
import type { Inspection } from '../inspection.ts';
import { everything, type MemberStatus } from '../observation.ts';

/*
 * Unlogged data is data that is in no binary log, or that CLONE does not copy. GTID sets do not
 * reveal such data, so the operator stores a mark on each member that may have some. See
 * docs/reference/replication-limits.md.
 */

/**
 * Whether the member may have data that is in no binary log, and that no administrator has agreed
 * to discard.
 */
export const isHeld = ({ mark }: MemberStatus): boolean =>
  mark.state === 'held' || mark.state === 'keep';

/**
 * Whether re-seeding the member could destroy the only copy of data that is in no binary log. False
 * if the member got that data by cloning the current primary, which still has the data.
 */
export const isProtected = (member: MemberStatus, primary: MemberStatus): boolean =>
  isHeld(member) && member.mark.origin !== primary.serverUuid;

/** Whether a comparison has found that the member's rows differ from the primary's. */
export const differs = ({ mark }: MemberStatus): boolean => mark.state === 'differs';

/** Whether a difference, `data keep` or `data discard` requires a re-seed of the member. */
export function mustBeCopied(member: MemberStatus, primary: MemberStatus): boolean {
  if (differs(member)) return true;
  const { generation } = primary.mark;
  const isOtherGeneration = generation !== '' && member.mark.generation !== generation;
  return member.mark.state === 'discard' || (isOtherGeneration && !isProtected(member, primary));
}

/**
 * Whether replication is enough to give the replica the same data as the primary. Neither member
 * may be flagged as having data outside the binary logs, and the replica's GTID set must accurately
 * describe the replica's data.
 */
export const isEquivalent = (
  { mark, gap, isGivenUp }: MemberStatus,
  primary: MemberStatus,
): boolean =>
  mark.state === 'none' &&
  primary.mark.state === 'none' &&
  mark.generation === primary.mark.generation &&
  gap === undefined &&
  !isGivenUp;

/**
 * Decides whether to flag a member as possibly having data that is in no binary log.
 * @returns the flag (mark) to store on the member, or undefined if the stored mark needs no change
 */
export function markFor(
  { mark, serverUuid, readOnly, row }: MemberStatus,
  inspection: Inspection | undefined,
): UnloggedMark | undefined {
  const held = { ...mark, state: 'held', origin: serverUuid } as const;
  // Cancel a pending `holdfast data discard` if the member has become the primary. The request is
  // stored in the member's data, so every clone of this primary would inherit the request, and be
  // re-seeded again endlessly.
  const isPrimary = !readOnly && row?.serverUuid === serverUuid;
  if (mark.state === 'discard' && isPrimary) {
    return { ...held, cause: 'a failover promoted it before its data was discarded' };
  }
  // Clients have now seen its rows, so the other members must follow.
  if (mark.state === 'differs' && isPrimary) return { ...mark, state: 'none' };
  if (inspection?.serverUuid !== serverUuid) return undefined;
  const { bypass, foreignTables } = inspection;
  if (bypass !== undefined && bypass.at > mark.seen) {
    const { account, variable, at } = bypass;
    return { ...held, seen: at, cause: `${account} set ${variable} at ${at.slice(0, 19)} UTC` };
  }
  const hasRows = foreignTables.some((table) => table.hasRows);
  return hasRows && mark.state === 'none' ? { ...held, cause: FOREIGN_ROWS } : undefined;
}

/**
 * Returns the GTIDs that were manually added to the primary's `gtid_purged`, and that the replica
 * lacks. Considers only a replica that has replicated everything up to the primary's promotion.
 * Every real transaction that such a replica lacks was written by this primary, and has the
 * primary's UUID. So a missing GTID with another UUID must have been added manually.
 */
export function declaredOnly(replica: MemberStatus, primary: MemberStatus): GtidSet {
  const isCurrent =
    replica.promise?.own === true &&
    replica.gap === undefined &&
    replica.row?.epoch === primary.row?.epoch &&
    replica.row?.serverUuid === primary.serverUuid;
  if (!isCurrent || primary.purged.size === 0) return EMPTY_GTID_SET;
  const missing = subtract(primary.purged, everything({ status: replica }));
  return subtract(missing, ofServer(missing, primary.serverUuid));
}
