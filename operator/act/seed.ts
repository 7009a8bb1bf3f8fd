import { compare } from '../decide/compare.ts';
import { controlOf, type Context } from './context.ts';
import { readPrimary } from './read-primary.ts';
import { MustWaitError, reseed, type Reseeding } from './reseed.ts';

/**
 * Re-seeds a member for which a clone is faster than catching up by replication.
 * @returns false if a re-seed is not safe now. The member's receiver is then stopped, and its data
 * is unchanged
 */
export async function trySeed(context: Context, task: Reseeding): Promise<boolean> {
  const control = controlOf(context, task.member);
  await control.stopReceiver();
  const own = await control.status();
  if (compare(own, await readPrimary(context, task.primary)).kind !== 'contained') return false;
  try {
    await reseed(context, task);
    return true;
  } catch (error) {
    if (error instanceof MustWaitError) return false;
    throw error;
  }
}
