import type { GtidSet } from '../../common/gtid/set.ts';
import { isInItsMode, mayHaveForgotten } from '../decide/failover/witness.ts';
import type { MemberStatus } from '../decide/observation.ts';
import { resumeSyncs, skipSyncs } from '../mysql/durability.ts';
import { commitNothing } from '../mysql/epoch-row.ts';
import { controlOf, type Context } from './context.ts';
import { readPrimary } from './repair/read-primary.ts';
import type { Reseeding } from './repair/reseed.ts';

/**
 * Returns the GTID set that a rejoining replica must apply. The set must include any commit that
 * the replica acknowledged and then lost in a restart. Such a commit may still be in flight on the
 * primary, and so be missing from the primary's GTID set. This function therefore first runs a
 * no-op commit on the primary, which finishes only after all earlier commits.
 * @param source the primary's status, read after the replica's status
 */
export async function catchUpTarget(
  context: Context,
  { primary, before }: Reseeding,
  source: MemberStatus,
): Promise<GtidSet> {
  if (!mayHaveForgotten(before)) return source.executed;
  // Run the no-op commit even if the primary looks idle, because the process list does not show
  // every commit in flight.
  await controlOf(context, primary).inOwnSession(commitNothing);
  return (await readPrimary(context, primary)).executed;
}

/**
 * Turns a caught-up replica's relay log syncs on or off, as `mysql.durability` requires. Does
 * nothing if the syncs were already set correctly before the catch-up. In that case, the replica
 * may have restarted in the meantime and lost unsynced commits. Turning its syncs off again would
 * be unsafe until it has fetched those commits: see {@link catchUpTarget}.
 */
export async function enterMode(
  context: Context,
  { member, primary, before }: Reseeding,
): Promise<void> {
  if (isInItsMode(before)) return;
  const control = controlOf(context, member);
  await (before.durability === 'received' ? skipSyncs(control, primary) : resumeSyncs(control));
}
