import { ofServer, subtract, type GtidSet } from '../../../common/gtid/set.ts';
import { everything, type MemberStatus } from '../observation.ts';

/** A member's data compared with the primary's. */
export type Comparison =
  /**
   * The primary has all of the member's transactions, so the member can replicate from the primary.
   * This includes commits that still await acknowledgment on the primary. Treating those as errant
   * could block them forever, because this member may be the only one that can acknowledge them.
   */
  | { readonly kind: 'contained' }
  /**
   * The member has transactions that the primary never had. These transactions are saved before the
   * member is re-seeded.
   */
  | { readonly kind: 'errant'; readonly errant: GtidSet }
  /** The member lacks transactions that the primary has purged, so it needs a re-seed. */
  | { readonly kind: 'behind-binlogs'; readonly missing: GtidSet };

/**
 * Compares a member's executed and received transactions with the primary's. A commit that is
 * waiting for its acknowledgment can reach a replica before it is in the primary's executed set. So
 * a GTID with the primary's UUID is not errant if its number is higher than any that the primary
 * has executed. Each GTID tag has its own sequence of numbers.
 * @param primary must be read after the member's status, or commits in between would look errant
 */
export function compare(member: MemberStatus, primary: MemberStatus): Comparison {
  const own = everything({ status: member });
  const extra = subtract(own, primary.executed);
  if (withoutPending(extra, primary.executed, primary.serverUuid).size > 0) {
    return { kind: 'errant', errant: extra };
  }
  const missing = subtract(primary.purged, own);
  return missing.size === 0 ? { kind: 'contained' } : { kind: 'behind-binlogs', missing };
}

/**
 * Whether the member has received transactions that the primary has not finished committing. The
 * primary may be waiting for this member to acknowledge them.
 */
export const hasHungCommits = (member: GtidSet, primary: GtidSet, primaryUuid: string): boolean =>
  ofServer(subtract(member, primary), primaryUuid)
    .keys()
    .some((key) => lastNumber(member, key) > lastNumber(primary, key));

const lastNumber = (set: GtidSet, key: string): number => set.get(key)?.at(-1)?.last ?? 0;

/**
 * Removes the GTIDs that can be unfinished commits of the primary.
 * @param extra the member's GTIDs that are not in the primary's executed set
 */
export function withoutPending(extra: GtidSet, primary: GtidSet, primaryUuid: string): GtidSet {
  const own = ofServer(extra, primaryUuid);
  return new Map(
    [...extra].flatMap(([key, intervals]) => {
      const rest = intervals.filter(
        ({ first }) => !own.has(key) || first <= lastNumber(primary, key),
      );
      return rest.length === 0 ? [] : [[key, rest] as const];
    }),
  );
}
