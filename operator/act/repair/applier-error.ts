import { contains } from '../../../common/gtid/set.ts';
import { hasAppliedAll, type MemberStatus } from '../../decide/observation.ts';
import { outsideCause } from '../../decide/repair/applier-error.ts';
import { readApplierErrors } from '../../mysql/applier.ts';
import type { MemberControl } from '../../mysql/control.ts';
import { clearStarts, countStart } from '../../mysql/status/applier-crashes.ts';
import { controlOf, type Context, type Rejoining } from '../context.ts';
import { checkWipe } from './reseed.ts';

/** A deadlock must show in this many consecutive polls, at this interval in ms. */
const DEADLOCK_POLLS = 10;
const POLL_MS = 100;
/** The maximum number of characters of an applier's error to include in an event. */
const SHOWN = 300;

/** Whether both statuses show a deadlocked applier, which has applied nothing in between. */
export const isSameDeadlock = (earlier: MemberStatus, later: MemberStatus): boolean =>
  earlier.applier.isDeadlocked === true &&
  later.applier.isDeadlocked === true &&
  contains(earlier.executed, later.executed);

/**
 * Reads a member's status, which shows a deadlock only if that lasts. A single poll can catch all
 * workers of a working applier in a brief wait.
 */
export async function readConfirmedStatus(
  context: Context,
  { member, signal }: Rejoining,
): Promise<MemberStatus> {
  const control = controlOf(context, member);
  let status = await control.status();
  for (let polls = 1; status.applier.isDeadlocked && polls < DEADLOCK_POLLS; polls += 1) {
    await context.clock.sleep(POLL_MS, signal);
    const earlier = status;
    status = await control.status();
    if (!isSameDeadlock(earlier, status)) polls = 0;
  }
  return status;
}

/**
 * Runs `replicate`, which starts a replica's threads, and counts that as a start of the applier if
 * the replica has just restarted and the primary has transactions for it. A large transaction can
 * crash mysqld before it is fully received, and the restart then removes it from the relay log.
 */
export async function countingCrash(
  control: MemberControl,
  { own, theirs }: { own: MemberStatus; theirs: MemberStatus },
  replicate: () => Promise<void>,
): Promise<void> {
  const isBehind = theirs.awaitsAcknowledgment || !contains(own.executed, theirs.executed);
  if (own.wroteSinceStart || own.receiver.host === '' || !isBehind) return replicate();
  await countStart(control, own);
  try {
    await replicate();
  } catch (error) {
    // The same mysqld still runs if, for example, the replica cannot connect to the primary.
    const now = await control.status().catch(() => undefined);
    if (now?.wroteSinceStart) await clearStarts(control);
    throw error;
  }
}

export const reportFailure = (
  { journal }: Context,
  member: string,
  { applier }: MemberStatus,
): void =>
  journal.warn(
    'APPLIER_FAILED',
    `${member} cannot apply replicated transactions: ${applier.error.slice(0, SHOWN)}`,
  );

/**
 * Stops the receiver of a replica whose applier has failed, once it could be re-seeded. The same
 * transaction usually stops both replicas, so they take turns: one keeps acknowledging commits, and
 * its relay log is the second copy.
 * @throws MustWaitError if the re-seed must wait. The applier then retries its transaction, unless
 * that crashes mysqld
 */
export async function stopIfReplaceable(
  context: Context,
  task: Pick<Rejoining, 'member' | 'primary'>,
  status: MemberStatus,
): Promise<void> {
  const control = controlOf(context, task.member);
  if (outsideCause(await readApplierErrors(control)) !== undefined) return;
  try {
    await context.wiping(async () => {
      await checkWipe(context, task);
      await control.stopReceiver();
    });
  } catch (error) {
    reportFailure(context, task.member, status);
    await control.startApplier(status);
    throw error;
  }
}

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
