import { outsideCause } from '../decide/applier-error.ts';
import { hasAppliedAll, type MemberStatus } from '../decide/observation.ts';
import { readApplierErrors } from '../mysql/applier.ts';
import type { MemberControl } from '../mysql/control.ts';

/**
 * Postpones a replica's repair, by throwing, if the replication applier failed for a reason
 * unrelated to the data, such as a full disk. The next repair attempt retries the transaction on
 * which the applier failed.
 * @param receive starts the replication receiver, so that the replica acknowledges commits in the
 * meantime
 * @throws Error with the cause and its remedy
 */
export async function postponeForOutsideCause(
  control: MemberControl,
  status: MemberStatus,
  receive: () => Promise<void>,
): Promise<void> {
  const cause = outsideCause(await readApplierErrors(control));
  if (cause === undefined) return;
  // Only starting the applier clears its error. The operator's next repair attempt starts the
  // applier only if transactions remain to be applied. If none remain, start the applier here.
  if (hasAppliedAll(status)) await control.startApplier(status);
  await receive();
  throw new Error(`its replication applier stopped because ${cause}`);
}
