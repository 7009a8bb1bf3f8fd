import { count, subtract } from '../../common/gtid/set.ts';
import { responding, type MemberObservation, type MemberStatus } from './observation.ts';
import { whyRejoin } from './repair.ts';

/** Replaying up to this many transactions is faster than a clone and its two restarts. */
const LONG_HISTORY = 2000;

/**
 * Whether a member that lost its data is cloned although the binary logs reach back to the start.
 * They are larger than the data, and under load an applier gains on the primary only slowly.
 */
export function isCloneFaster(
  members: readonly MemberObservation[],
  { member, primary }: { readonly member: string; readonly primary: string },
  { promise, purged, executed, isGivenUp }: MemberStatus,
): boolean {
  const others = responding(members).filter(({ name }) => name !== member);
  const source = others.find(({ name }) => name === primary);
  // A cloned member has purged transactions.
  if (source === undefined || promise?.own === true || isGivenUp || purged.size > 0) return false;
  const missing = count(subtract(source.status.executed, executed));
  // Another replica must acknowledge meanwhile.
  return (
    missing > Math.max(LONG_HISTORY, count(executed)) &&
    others.some((one) => one !== source && whyRejoin(one, source) === undefined)
  );
}
