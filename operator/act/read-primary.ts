import type { MemberStatus } from '../decide/observation.ts';
import { wasResetBetween } from '../mysql/gap.ts';
import { controlOf, type Context } from './context.ts';

/**
 * Reads the primary's status in order to compare a replica with it.
 * @throws Error when its GTID set was reset: every replica would look errant, and none could win
 *   the failover that follows
 */
export async function readPrimary(context: Context, primary: string): Promise<MemberStatus> {
  const earlier = context.watch.known().find(({ name }) => name === primary)?.status;
  const status = await controlOf(context, primary).status();
  const wasReset =
    earlier !== undefined && (earlier.gap !== undefined || wasResetBetween(earlier, status));
  if (wasReset || status.gap !== undefined || status.isGivenUp) {
    throw new Error(`${primary} has lost its GTID history`);
  }
  return status;
}
