import type { GtidSet } from '../../common/gtid/set.ts';
import type { MemberStatus } from '../decide/observation.ts';
import { isInItsMode, mayHaveForgotten } from '../decide/witness.ts';
import { resumeSyncs, skipSyncs } from '../mysql/durability.ts';
import { commitNothing } from '../mysql/epoch-row.ts';
import { controlOf, type Context } from './context.ts';
import { readPrimary } from './read-primary.ts';
import type { Reseeding } from './reseed.ts';

/**
 * Returns the GTID set that a rejoining replica must apply. A commit that the replica acknowledged
 * and then lost in a restart may still be in flight on the primary, and so missing from the
 * primary's GTID set. A no-op commit waits for all such commits to finish.
 * @param source the primary's status, read after the replica's
 */
export async function catchUpTarget(
  context: Context,
  { primary, before }: Reseeding,
  source: MemberStatus,
): Promise<GtidSet> {
  if (!mayHaveForgotten(before)) return source.executed;
  // Always wait with a no-op commit, because the process list does not show every commit in flight.
  await controlOf(context, primary).inOwnSession(commitNothing);
  return (await readPrimary(context, primary)).executed;
}

/**
 * Applies the configured `mysql.durability` to a replica that has reached its {@link
 * catchUpTarget}. A replica that already skipped syncs during the catch-up is left unchanged,
 * because it may have restarted again.
 */
export async function enterMode(
  context: Context,
  { member, primary, before }: Reseeding,
): Promise<void> {
  if (isInItsMode(before)) return;
  const control = controlOf(context, member);
  await (before.durability === 'received' ? skipSyncs(control, primary) : resumeSyncs(control));
}
