import { EMPTY_GTID_SET, ofServer, subtract, type GtidSet } from '../../common/gtid/set.ts';
import { type UnloggedMark, FOREIGN_ROWS } from '../../common/mysql/unlogged-mark.ts';
import type { Inspection } from './inspection.ts';
import { everything, type MemberStatus } from './observation.ts';

/*
 * Unlogged data is data that is in no binary log, or that CLONE does not copy. GTID sets cannot
 * show it, so a member that may have some carries a mark. See docs/reference/replication-limits.md.
 */

/**
 * Whether the member may have data that is in no binary log, and that no administrator has agreed
 * to discard.
 */
export const isHeld = ({ mark }: MemberStatus): boolean =>
  mark.state === 'held' || mark.state === 'keep';

/**
 * Whether a re-seed could destroy unlogged data. Data that was cloned from the primary needs no
 * protection, because the primary still has it.
 */
export const isProtected = (member: MemberStatus, primary: MemberStatus): boolean =>
  isHeld(member) && member.mark.origin !== primary.serverUuid;

/** Whether an administrator's `data keep` or `data discard` requires a re-seed of the member. */
export function mustBeCopied(member: MemberStatus, primary: MemberStatus): boolean {
  const { generation } = primary.mark;
  const isOtherGeneration = generation !== '' && member.mark.generation !== generation;
  return member.mark.state === 'discard' || (isOtherGeneration && !isProtected(member, primary));
}

/**
 * Whether replication alone keeps a replica equal to the primary: neither is marked as having data
 * outside the binary logs, and the replica's GTID set matches its data.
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
 * Returns the mark to store on a member if its inspection shows that it may have data that is in no
 * binary log; undefined if its current mark is sufficient.
 */
export function markFor(
  { mark, serverUuid, readOnly, row }: MemberStatus,
  inspection: Inspection | undefined,
): UnloggedMark | undefined {
  const held = { ...mark, state: 'held', origin: serverUuid } as const;
  // Cancel a pending `data discard` on a member that has become the primary. Its clones would
  // inherit the mark, and be re-seeded endlessly.
  if (mark.state === 'discard' && !readOnly && row?.serverUuid === serverUuid) {
    return { ...held, cause: 'a failover promoted it before its data was discarded' };
  }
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
 * GTIDs that were added to the primary's `gtid_purged` manually, and that the replica lacks. A
 * replica that has applied the primary's promotion has all earlier transactions, and later ones
 * have the primary's UUID, so any other missing GTID was added manually.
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
