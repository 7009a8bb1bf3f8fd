import { compare } from '../../decide/repair/compare.ts';
import { controlOf, type Context } from '../context.ts';
import { readPrimary } from './read-primary.ts';
import { MustWaitError, reseed, type Reseeding } from './reseed.ts';

/**
 * Tries to re-seed a member that is so far behind that cloning is faster than replicating.
 * @returns false if a re-seed is not safe now. In that case, the member keeps its data, but its
 * replication receiver thread is left stopped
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
