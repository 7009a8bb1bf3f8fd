import { outsideCause } from '../decide/applier-error.ts';
import { hasAppliedAll, type MemberStatus } from '../decide/observation.ts';
import { readApplierErrors } from '../mysql/applier.ts';
import type { MemberControl } from '../mysql/control.ts';

/**
 * Ends a repair whose applier failed for a cause outside the data. The next repair retries the
 * transaction.
 * @param receive lets the member acknowledge meanwhile
 * @throws Error with that cause and its remedy
 */
export async function postponeForOutsideCause(
  control: MemberControl,
  status: MemberStatus,
  receive: () => Promise<void>,
): Promise<void> {
  const cause = outsideCause(await readApplierErrors(control));
  if (cause === undefined) return;
  // A repair starts only an applier that has work, and only a start clears the error.
  if (hasAppliedAll(status)) await control.startApplier(status);
  await receive();
  throw new Error(`its replication applier stopped because ${cause}`);
}
