import {
  contains,
  count,
  abbreviateGtidSet,
  subtract,
  type GtidSet,
} from '../../common/gtid/set.ts';
import { compare } from '../decide/compare.ts';
import { pickDonors } from '../decide/donor.ts';
import type { Inspection } from '../decide/inspection.ts';
import { responding, type MemberStatus } from '../decide/observation.ts';
import { whyNotWipe } from '../decide/wipe.ts';
import { killWaitingApplier } from '../mysql/applier.ts';
import { clone, isDonorBusy } from '../mysql/clone.ts';
import { whyNotClone } from './check-clone.ts';
import { controlOf, type Context, type Rejoining } from './context.ts';
import { whyHold } from './hold.ts';

/** A member that has not started with its new data by then is not waited for, ms. */
const START_MS = 15_000;
/** So often it is looked whether it has, ms. */
const LOOK_MS = 20;
const NO_DONOR = 'no member of its MySQL series is healthy enough to be cloned';

/** A member whose data is replaced. */
export interface Reseeding extends Rejoining {
  /** Transactions that only this member has. */
  readonly errant: GtidSet;
  /** Its status before anything was done to it. */
  readonly before: MemberStatus;
}

/**
 * Replaces a member's data by a copy.
 * @throws MustWaitError while that could lose the last copy of a write, or the copy would fail
 */
export async function reseed(context: Context, task: Reseeding): Promise<void> {
  const { clock, journal } = context;
  const { member } = task;
  const began = clock.now();
  const unfit = await unfitDonors(context, task);
  const [preferred, other] = await context.wiping.run(() => giveUpData(context, task, unfit));
  await killWaitingApplier(controlOf(context, member), clock);
  if (preferred === undefined) return controlOf(context, member).restart();
  const donor = await cloneFrom(context, task, preferred).catch((error: unknown) => {
    // A server gives one clone at a time, and a full backup may need this replica for hours.
    if (!isDonorBusy(error) || other === undefined) throw error;
    return cloneFrom(context, task, other);
  });
  const durationMs = clock.now() - began;
  const seconds = (durationMs / 1000).toFixed(1);
  journal.note('RESEED_COMPLETED', `${member} was re-seeded from ${donor} in ${seconds} s`, {
    durationMs,
  });
  context.tally.reseed(member);
  task.report(`cloning from ${donor}: restarting with the cloned data`);
  await started(context, task);
}

async function donorsFor(
  context: Context,
  { member, primary }: Rejoining,
): Promise<readonly string[]> {
  const members = context.watch.known();
  const primaryStatus = await controlOf(context, primary).status();
  return pickDonors({ members, recipient: member, primary, primaryStatus });
}

/**
 * Checks the donors in turn, until one could be cloned. An empty member has nothing to lose.
 * @returns those that could not
 * @throws MustWaitError when none could
 */
async function unfitDonors(context: Context, task: Reseeding): Promise<readonly string[]> {
  if (task.before.row === undefined && task.before.executed.size === 0) return [];
  // The checks can be slow, and the primary may need this member's acknowledgments.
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

/** @returns the donor */
async function cloneFrom(context: Context, task: Reseeding, donor: string): Promise<string> {
  const { clock, journal } = context;
  const { member } = task;
  const { channels = [] } = inspectionOf(context, member) ?? {};
  const lost = channels.map((name) => `, which removes its replication channel ${name}`).join('');
  journal.note('RESEED_STARTED', `Re-seeding ${member} with a clone of ${donor}${lost}`);
  const report = (text: string): void => task.report(`cloning from ${donor}: ${text}`);
  await clone(controlOf(context, member), controlOf(context, donor).address, { clock, report });
  return donor;
}

/**
 * Waits until the member answers with its new data. Until then it is at work: where writes wait for
 * its copy, another copy beside it would only make it slower.
 */
async function started(
  { watch, clock }: Context,
  { member, before, signal }: Reseeding,
): Promise<void> {
  const until = clock.now() + START_MS;
  const isBack = (): boolean =>
    responding(watch.known()).some(
      ({ name, status }) => name === member && status.serverUuid !== before.serverUuid,
    );
  while (!isBack() && clock.now() < until) await clock.sleep(LOOK_MS, signal);
}

/**
 * Lets the member count no more, if its data may go.
 * @returns the members to copy from, best first; none when this member must be restarted first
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
  // At each start the binlogs are hard-linked to a place outside of the data directory.
  const logged = subtract(errant, before.purged);
  const isSaved =
    logged.size === 0 ||
    (!before.wroteSinceStart && !wasWritable(context, member) && contains(before.executed, logged));
  // After a reset its last commits have GTIDs that the primary has, too, and do not look errant.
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
 * Whether a member that was given up has nothing to save. After a GTID reset it seems never to
 * finish applying what it received.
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
 * Whether a member was reset as the primary, and its relay log has nothing to save. Its applier must
 * stay as it is: a start counts as a write, so the member would be restarted again and again.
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

/** An administrator can write to a member that the operator has never let write. */
const wasWritable = (context: Context, member: string): boolean =>
  inspectionOf(context, member)?.wasWritable === true;

/** A member's data must be replaced, and may not be yet. Nothing was done to it. */
export class MustWaitError extends Error {
  constructor(reason: string) {
    super(`it needs a re-seed, which is not safe yet: ${reason}`);
  }
}

/** Asks all members anew. @throws MustWaitError while the member's data may not be replaced */
export async function checkWipe(
  context: Context,
  { member, primary }: Pick<Rejoining, 'member' | 'primary'>,
): Promise<void> {
  const held = await whyHold(context, { member, primary });
  if (held !== undefined) throw new MustWaitError(held);
  const primarySet = (await controlOf(context, primary).status()).executed;
  await context.watch.refresh();
  const members = context.watch.known();
  const reason = whyNotWipe({ members, victim: member, primary, primarySet });
  if (reason !== undefined) throw new MustWaitError(reason);
}

/**
 * The member's promise goes with its data. So the others promise the same first: else two
 * promotions might share an epoch.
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
