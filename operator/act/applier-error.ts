import { outsideCause } from '../decide/applier-error.ts';
import { hasAppliedAll, type MemberStatus } from '../decide/observation.ts';
import { readApplierErrors } from '../mysql/applier.ts';
import type { MemberControl } from '../mysql/control.ts';

/**
 * Postpones a repair if the applier failed for a reason unrelated to the data, such as a full disk.
 * The next repair retries the transaction.
 * @param receive starts the receiver, so that the member acknowledges commits in the meantime
 * @throws Error with the cause and its remedy
 */
export async function postponeForOutsideCause(
  control: MemberControl,
  status: MemberStatus,
  receive: () => Promise<void>,
): Promise<void> {
  const cause = outsideCause(await readApplierErrors(control));
  if (cause === undefined) return;
  // Start the applier now to clear its error. The next repair would not start an applier that has
  // nothing to apply, so the error would stay.
  if (hasAppliedAll(status)) await control.startApplier(status);
  await receive();
  throw new Error(`its replication applier stopped because ${cause}`);
}
