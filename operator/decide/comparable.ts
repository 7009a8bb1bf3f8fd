import { hasBadDisk } from './disk.ts';
import type { ReachableMember } from './observation.ts';
import { whyRejoin } from './repair.ts';
import { isSameSeries } from './series.ts';
import { differs, isEquivalent } from './unlogged.ts';

/**
 * Why a difference between a replica's rows and the primary's could not be established now, or
 * could not be repaired; undefined if the two can be compared.
 */
export function whyIncomparable(
  replica: ReachableMember,
  primary: ReachableMember,
): string | undefined {
  const { status, work } = replica;
  if (work !== undefined || differs(status)) return 'it is being repaired';
  if (!isEquivalent(status, primary.status))
    return 'it or the primary may have data that is in no binary log';
  if (!isSameSeries(replica, primary)) return 'it runs another MySQL series than the primary';
  return hasBadDisk(replica) ? 'its disk hangs or fails' : whyRejoin(replica, primary);
}
