import { ofServer, subtract, type GtidSet } from '../../common/gtid/set.ts';
import { everything, type MemberStatus } from './observation.ts';

/** A member's data compared with the primary's. */
export type Comparison =
  /**
   * The primary has all of it: the member can follow. So it can with commits that still hang on the
   * primary. No other member may be there to acknowledge them.
   */
  | { readonly kind: 'contained' }
  /**
   * It has transactions that the primary's history never had. They are saved, then its data is
   * replaced.
   */
  | { readonly kind: 'errant'; readonly errant: GtidSet }
  /** It lacks transactions that the primary no longer has in its binlogs. Its data is replaced. */
  | { readonly kind: 'behind-binlogs'; readonly missing: GtidSet };

/**
 * Compares all that a member has executed or received with the primary. A commit that waits for its
 * acknowledgment can be on a replica before the primary counts it as executed. So a transaction of
 * the primary's own, with a number above all that it has executed, is not errant. Each GTID
 * tag has its own sequence of numbers.
 * @param primary read after the member's status: else commits made in between would look errant
 */
export function compare(member: MemberStatus, primary: MemberStatus): Comparison {
  const own = everything({ status: member });
  const extra = subtract(own, primary.executed);
  if (!areHung(extra, primary.executed, primary.serverUuid)) {
    return { kind: 'errant', errant: extra };
  }
  const missing = subtract(primary.purged, own);
  return missing.size === 0 ? { kind: 'contained' } : { kind: 'behind-binlogs', missing };
}

/**
 * Whether the member has commits of the primary that still wait there, maybe for this
 * member's acknowledgment.
 */
export const hasHungCommits = (member: GtidSet, primary: GtidSet, primaryUuid: string): boolean =>
  ofServer(subtract(member, primary), primaryUuid)
    .keys()
    .some((key) => lastNumber(member, key) > lastNumber(primary, key));

const lastNumber = (set: GtidSet, key: string): number => set.get(key)?.at(-1)?.last ?? 0;

/** Whether all of these, which the primary has not executed, are commits that hang there. */
function areHung(extra: GtidSet, primary: GtidSet, primaryUuid: string): boolean {
  const own = ofServer(extra, primaryUuid);
  return [...extra].every(
    ([key, intervals]) =>
      own.has(key) && intervals.every(({ first }) => first > lastNumber(primary, key)),
  );
}
