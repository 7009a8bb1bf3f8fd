import { count, subtract } from '../../../common/gtid/set.ts';
import { responding, type MemberObservation, type MemberStatus } from '../observation.ts';
import { whyRejoin } from './repair.ts';

/** Replaying up to this many transactions is faster than a clone and its two restarts. */
const LONG_HISTORY = 2000;

/**
 * Whether cloning would restore a member that lost its data faster than replaying all binary logs.
 * Replay can be slower because the logs are larger than the data, and a replica catches up slowly
 * under load.
 */
export function isCloneFaster(
  members: readonly MemberObservation[],
  { member, primary }: { readonly member: string; readonly primary: string },
  { promise, purged, executed, isGivenUp }: MemberStatus,
): boolean {
  const others = responding(members).filter(({ name }) => name !== member);
  const source = others.find(({ name }) => name === primary);
  // A non-empty `purged` set means that the member was already cloned, so it is not cloned again.
  if (source === undefined || promise?.own === true || isGivenUp || purged.size > 0) return false;
  const missing = count(subtract(source.status.executed, executed));
  // Clone only if another replica is healthy, because that replica must acknowledge commits during
  // the clone.
  return (
    missing > Math.max(LONG_HISTORY, count(executed)) &&
    others.some((one) => one !== source && whyRejoin(one, source) === undefined)
  );
}
