import type { GtidSet } from '../../common/gtid/set.ts';
import type { MemberStatus } from '../decide/observation.ts';
import { isInItsMode, mayHaveForgotten } from '../decide/witness.ts';
import { resumeSyncs, skipSyncs } from '../mysql/durability.ts';
import { commitNothing } from '../mysql/epoch-row.ts';
import { controlOf, type Context } from './context.ts';
import { readPrimary } from './read-primary.ts';
import type { Reseeding } from './reseed.ts';

/**
 * What a rejoining replica must apply. A commit that it has acknowledged and forgotten may still be
 * in flight on the primary, and so not in its GTID set. Another commit ends after all of those.
 * @param source the primary's status, read after the replica's
 */
export async function catchUpTarget(
  context: Context,
  { primary, before }: Reseeding,
  source: MemberStatus,
): Promise<GtidSet> {
  if (!mayHaveForgotten(before)) return source.executed;
  // Session states do not reveal every commit in flight.
  await controlOf(context, primary).inOwnSession(commitNothing);
  return (await readPrimary(context, primary)).executed;
}

/**
 * Puts a replica that has reached its {@link catchUpTarget} into its configured mode. One that
 * skipped syncs during the catch-up is left as it is: it may have restarted again.
 */
export async function enterMode(
  context: Context,
  { member, primary, before }: Reseeding,
): Promise<void> {
  if (isInItsMode(before)) return;
  const control = controlOf(context, member);
  await (before.durability === 'received' ? skipSyncs(control, primary) : resumeSyncs(control));
}
