import type { MemberStatus } from '../../decide/observation.ts';
import { wasResetBetween } from '../../mysql/status/gap.ts';
import { controlOf, type Context } from '../context.ts';

/**
 * Reads the primary's status, so that its GTID set can be compared with a replica's.
 * @throws Error if the primary's GTID set was reset. Every replica would then appear to have errant
 * transactions (ones that the primary never had), and so none could be promoted to replace this
 * primary.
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
