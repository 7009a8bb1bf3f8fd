import {
  contains,
  count,
  abbreviateGtidSet,
  subtract,
  type GtidSet,
} from '../../../common/gtid/set.ts';
import { isDonorBusy } from '../../../common/mysql/retryable-errors.ts';
import type { Inspection } from '../../decide/inspection.ts';
import { responding, type MemberStatus } from '../../decide/observation.ts';
import { compare } from '../../decide/repair/compare.ts';
import { pickDonors } from '../../decide/repair/donor.ts';
import { whyNotWipe } from '../../decide/repair/wipe.ts';
import { killBusyApplier } from '../../mysql/applier.ts';
import { clone, hasRunXa, isCollationMismatch, matchCollation } from '../../mysql/clone.ts';
import { controlOf, type Context, type Rejoining } from '../context.ts';
import { whyNotClone } from './check-clone.ts';
import { pollDurableCopies } from './durable-copies.ts';
import { whyHold } from './hold.ts';

/** How long to wait for a member to restart with its cloned data, ms. */
const START_MS = 15_000;
/** Interval between checks of whether the member has restarted, ms. */
const POLL_MS = 20;
const NO_DONOR = 'no member of its MySQL series is healthy enough to be cloned';

/**
 * The task of returning a member to the cluster, with the extra details needed to re-seed the
 * member (replace its data with a clone).
 */
export interface Reseeding extends Rejoining {
  /** Transactions that only this member has. */
  readonly errant: GtidSet;
  /** The member's status before the repair began. */
  readonly before: MemberStatus;
}

/**
 * Replaces a member's data with a clone of another member.
 * @throws MustWaitError if wiping the member could lose the last copy of a write, or if the clone
 * would fail
 */
export async function reseed(context: Context, task: Reseeding): Promise<void> {
  const { clock } = context;
  const { member } = task;
  const began = clock.now();
  const unfit = await unfitDonors(context, task);
  const [preferred, other] = await context.wiping(() => giveUpData(context, task, unfit));
  await killBusyApplier(controlOf(context, member), clock);
  if (preferred === undefined) return controlOf(context, member).restart();
  const donor = await cloneFrom(context, task, preferred).catch((error: unknown) => {
    // Fall back to the next donor if this one is busy. A donor serves one clone at a time, and a
    // full backup may occupy it for hours.
    if (!isDonorBusy(error) || other === undefined) throw error;
    return cloneFrom(context, task, other);
  });
  const { serverUuid } = task.before;
  await finishReseed(context, task, { donor, durationMs: clock.now() - began, serverUuid });
}

/** A CLONE that has ended with the exit of mysqld. */
interface Cloned {
  readonly donor: string;
  readonly durationMs: number;
  /** The member's server UUID before the CLONE. */
  readonly serverUuid: string | undefined;
}

/** A task on one member, which needs no primary. */
export type MemberTask = Omit<Rejoining, 'primary'>;

/** Records a finished CLONE, and waits for the member's restart. */
export async function finishReseed(
  context: Context,
  task: MemberTask,
  { donor, durationMs, serverUuid }: Cloned,
): Promise<void> {
  const { journal } = context;
  const { member } = task;
  const seconds = (durationMs / 1000).toFixed(1);
  journal.note('RESEED_COMPLETED', `${member} was re-seeded from ${donor} in ${seconds} s`, {
    durationMs,
  });
  context.tally.reseed(member);
  task.report(`cloning from ${donor}: restarting with the cloned data`);
  await started(context, task, serverUuid);
}

async function donorsFor(
  context: Context,
  { member, primary }: Rejoining,
): Promise<readonly string[]> {
  const members = context.watch.known();
  const source = controlOf(context, primary);
  const usesXa = await hasRunXa(source);
  const primaryStatus = await source.status();
  return pickDonors({ members, recipient: member, primary, primaryStatus, usesXa });
}

const isEmpty = ({ before }: Reseeding): boolean =>
  before.row === undefined && before.executed.size === 0;

/**
 * Checks the donors (the members to clone from) in order, until one can be cloned. Skips the check
 * if the recipient is empty, because a failed clone then loses nothing.
 * @returns the donors that failed the check
 * @throws MustWaitError if all donors fail the check
 */
async function unfitDonors(context: Context, task: Reseeding): Promise<readonly string[]> {
  if (isEmpty(task)) return [];
  // Check that the member can be wiped before running the slow checks of the donors (the members to
  // clone from). If the member cannot be wiped, failing early matters, because commits on the
  // primary may be waiting for this member's acknowledgments.
  await checkWipe(context, task);
  const unfit: string[] = [];
  let reason: string | undefined = NO_DONOR;
  for (const donor of await donorsFor(context, task)) {
    reason = await whyNotClone(context, task.member, donor).catch(
      (error: unknown) => `a clone of ${donor} could not be checked: ${(error as Error).message}`,
    );
    if (reason === undefined) return unfit;
    unfit.push(donor);
  }
  throw new MustWaitError(reason);
}

/** Replaces the member's data with a clone of the donor, and returns the donor's name. */
async function cloneFrom(context: Context, task: Reseeding, donor: string): Promise<string> {
  const { clock, journal } = context;
  const { member } = task;
  const { channels = [] } = inspectionOf(context, member) ?? {};
  const lost = channels.map((name) => `, which removes its replication channel ${name}`).join('');
  journal.note('RESEED_STARTED', `Re-seeding ${member} with a clone of ${donor}${lost}`);
  const report = (text: string): void => task.report(`cloning from ${donor}: ${text}`);
  const [recipient, source] = [controlOf(context, member), controlOf(context, donor)];
  try {
    await clone(recipient, source.address, { clock, report });
  } catch (error) {
    // The options of a restored backup are part of the data, so an empty member lacks them.
    if (!isEmpty(task) || !isCollationMismatch(error)) throw error;
    await matchCollation(recipient, source);
    await clone(recipient, source.address, { clock, report });
  }
  return donor;
}

/**
 * Waits until the member has restarted with its cloned data. Waiting keeps this repair active, so
 * the operator does not start cloning another member yet. That second clone would slow this
 * member's startup, while commits are waiting for this member's acknowledgments.
 */
async function started(
  { watch, clock }: Context,
  { member, signal }: MemberTask,
  oldUuid: string | undefined,
): Promise<void> {
  const until = clock.now() + START_MS;
  const isBack = (): boolean =>
    responding(watch.known()).some(
      ({ name, status }) => name === member && status.serverUuid !== oldUuid,
    );
  while (!isBack() && clock.now() < until) await clock.sleep(POLL_MS, signal);
}

/**
 * Checks that the member can be wiped safely, and excludes it from the quorum.
 * @returns the members to clone from, best first; empty if the member must be restarted before it
 * is wiped
 */
async function giveUpData(
  context: Context,
  task: Reseeding,
  unfit: readonly string[],
): Promise<readonly string[]> {
  const { journal, tally } = context;
  const { member, signal, errant, before } = task;
  await checkWipe(context, task);
  signal.throwIfAborted();
  // Errant transactions must be saved before the wipe. Binary logs are saved outside the data
  // directory only when mysqld starts. A member that has written since its last start must
  // therefore restart first.
  const logged = subtract(errant, before.purged);
  const isSaved =
    logged.size === 0 ||
    (!before.wroteSinceStart && !wasWritable(context, member) && contains(before.executed, logged));
  // After a reset of its GTID set, an old primary gives new commits GTIDs that the new primary
  // already has. Comparing GTID sets therefore does not reveal those commits. Restart the member in
  // this case too, so that the binary log with those commits is saved before the wipe.
  const hasReusedGtids =
    before.isGivenUp && before.wroteSinceStart && before.row?.serverUuid === before.serverUuid;
  if (!isSaved || hasReusedGtids) {
    journal.note(
      'RESEED_RESTART',
      `${member} is restarted before its re-seed, to preserve its last binary log`,
    );
    return [];
  }
  const donors = (await donorsFor(context, task)).filter((donor) => !unfit.includes(donor));
  if (donors.length === 0) throw new MustWaitError(NO_DONOR);
  await copyPromise(context, member);
  if (logged.size > 0) {
    const kept = `${count(logged)} errant transactions of ${member} are saved`;
    journal.note(
      'ERRANT_TRANSACTIONS_SAVED',
      `${kept} in its binlogs-kept directory for a week: ${abbreviateGtidSet(logged)}`,
    );
    tally.errantSaved(member, count(logged));
  }
  await controlOf(context, member).giveUp();
  return donors;
}

/**
 * Whether a member is marked to be replaced by a clone, and has no errant transactions to save
 * first. If so, the caller does not wait for the member to apply its relay log. That wait could be
 * endless, because after a reset of the GTID set, the relay log never appears fully applied.
 */
export const isOnlyAwaitingCopy = async (
  context: Context,
  { primary }: Rejoining,
  status: MemberStatus,
): Promise<boolean> =>
  status.isGivenUp &&
  status.applier.running &&
  compare(status, await controlOf(context, primary).status()).kind !== 'errant';

/**
 * Whether a member is a former primary whose GTID set was reset, and whose relay log has nothing
 * that the new primary lacks.
 * The caller must not start such a member's applier thread. The member would then appear to have
 * new writes (`wroteSinceStart`), so every attempt to re-seed it would first restart mysqld to save
 * the binary log.
 */
export const isResetPrimary = async (
  context: Context,
  { member, primary }: Rejoining,
  { isGivenUp, row, received, executed }: MemberStatus,
): Promise<boolean> =>
  isGivenUp &&
  row?.member === member &&
  contains((await controlOf(context, primary).status()).executed, subtract(received, executed));

const inspectionOf = ({ watch }: Context, member: string): Inspection | undefined =>
  watch.known().find(({ name }) => name === member)?.inspection;

/** Detects that an administrator may have made a member writable without the operator. */
const wasWritable = (context: Context, member: string): boolean =>
  inspectionOf(context, member)?.wasWritable === true;

/** Thrown when a member needs a re-seed that is not safe yet. The member's data is unchanged. */
export class MustWaitError extends Error {
  constructor(reason: string) {
    super(`it needs a re-seed, which is not safe yet: ${reason}`);
  }
}

/**
 * Polls all members again, and checks that this member can be wiped.
 * @throws MustWaitError while it is unsafe to replace the member's data
 */
export async function checkWipe(
  context: Context,
  { member, primary }: Pick<Rejoining, 'member' | 'primary'>,
): Promise<void> {
  const held = await whyHold(context, { member, primary });
  if (held !== undefined) throw new MustWaitError(held);
  const primarySet = (await controlOf(context, primary).status()).executed;
  const members = await pollDurableCopies(context, member, primarySet);
  const reason = whyNotWipe({ members, victim: member, primary, primarySet });
  if (reason !== undefined) throw new MustWaitError(reason);
}

/**
 * Copies the highest epoch (failover number) that this member has recorded to the other members.
 * Wiping this member erases its record, so without the copy, a later failover might reuse the
 * epoch.
 */
async function copyPromise(context: Context, member: string): Promise<void> {
  const known = responding(context.watch.known());
  const promised = known.find(({ name }) => name === member)?.status.promise?.epoch ?? 0;
  const others = known.filter(
    ({ name, status }) => name !== member && (status.promise?.epoch ?? 0) < promised,
  );
  for (const { name } of others) {
    await context.locks.of(name).take();
    await controlOf(context, name).promise(promised, undefined);
  }
}
