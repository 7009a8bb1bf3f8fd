import { hasBadDisk } from '../failover/disk.ts';
import { isSameSeries } from '../failover/series.ts';
import type { ReachableMember } from '../observation.ts';
import { whyRejoin } from './repair.ts';
import { differs, isEquivalent, isHeld } from './unlogged.ts';

/**
 * Why a difference between a replica's rows and the primary's could not be established now, or
 * could not be repaired; undefined if the two can be compared.
 */
export function whyIncomparable(
  replica: ReachableMember,
  primary: ReachableMember,
): string | undefined {
  const { status, work } = replica;
  if (differs(status)) return 'it differs from the primary, and is being repaired';
  const held = [replica, primary].find((member) => isHeld(member.status));
  if (held !== undefined) return `${held.name} is held until you run holdfast data keep or discard`;
  if (work !== undefined || !isEquivalent(status, primary.status)) return 'it is being repaired';
  if (!isSameSeries(replica, primary)) return 'it runs another MySQL series than the primary';
  return hasBadDisk(replica) ? 'its disk hangs or fails' : whyRejoin(replica, primary);
}
