import {
  contains,
  count,
  EMPTY_GTID_SET,
  abbreviateGtidSet,
  subtract,
  type GtidSet,
} from '../../common/gtid/set.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { isApplying } from '../decide/backlog.ts';
import { compare } from '../decide/compare.ts';
import { responding, hasAppliedAll, type MemberStatus } from '../decide/observation.ts';
import { whyNotReceive } from '../decide/quorum.ts';
import { needsDemotion } from '../decide/roles.ts';
import { isCloneFaster } from '../decide/seed.ts';
import { mustBeCopied } from '../decide/unlogged.ts';
import { mayDiscardRelayLog } from '../decide/wipe.ts';
import { counted } from '../diagnose/text.ts';
import { setAcknowledging } from '../mysql/acknowledging.ts';
import { postponeForOutsideCause } from './applier-error.ts';
import { receiveBacklog } from './backlog.ts';
import { controlOf, type Context, type Rejoining } from './context.ts';
import { demote } from './demote.ts';
import { catchUpTarget, enterMode } from './durability.ts';
import { readPrimary } from './read-primary.ts';
import {
  checkWipe,
  isOnlyAwaitingCopy,
  isResetPrimary,
  MustWaitError,
  reseed,
  type Reseeding,
} from './reseed.ts';
import { trySeed } from './seed.ts';

/** Between two looks at a member that applies or catches up, ms. */
const LOOK_MS = 20;
/** A wait without any progress for so long is given up, ms. A later round begins anew. */
const NO_PROGRESS_MS = 15_000;
/** Characters of an applier's error in an event. */
const SHOWN = 300;

/**
 * Makes a member a good replica, whatever it was before. One that follows already, and has nothing
 * of its own, only has to do the last step:
 * 1. Close it, if it still is a primary.
 * 2. Stop its receiver, and let it apply what it received.
 * 3. Compare its data with the primary's.
 * 4. Let it follow, or replace its data by a copy first.
 * 5. Open it to readers once it has all that the primary had.
 * @throws Error when a step fails; it may be begun again at any time
 */
export async function rejoin(context: Context, task: Rejoining): Promise<void> {
  const { journal } = context;
  const { member, primary, signal } = task;
  const control = controlOf(context, member);
  // A promotion may still be making it a follower. Both would change its source, and could throw
  // away what it has just received.
  await context.followings.get(member);
  await context.locks.of(member).take();
  const before = await control.status();
  if (needsDemotion(before) && (await demote(context, member)) === 'restarted') return;
  signal.throwIfAborted();
  const reseeding = { ...task, errant: EMPTY_GTID_SET, before };
  // An interrupted transfer leaves it so. Its acknowledgments may be needed during any step.
  if (!before.acknowledges) await setAcknowledging(control, true, before);
  const source = await compareConnected(context, task, before);
  if (source !== undefined) return catchUp(context, reseeding, source);
  if (isCloneFaster(context.watch.known(), task, before)) {
    if (before.promise === undefined) await checkNoLaterEpoch(context, task);
    if (await trySeed(context, reseeding)) return;
  }
  const own = await stopAndApply(context, task, before);
  if (own.promise === undefined) await checkNoLaterEpoch(context, task);
  const theirs = await readPrimary(context, primary);
  const comparison = compare(own, theirs);
  switch (comparison.kind) {
    case 'errant':
      journal.warn(
        'ERRANT_TRANSACTIONS',
        `${member} is errant: it has ${describe(comparison.errant)} that ${primary} never had`,
      );
      await control.markErrant(own);
      return reseedOrFollow(context, { ...reseeding, errant: comparison.errant }, own);
    case 'behind-binlogs':
      journal.note(
        'BINLOGS_PURGED',
        `${member} lacks ${describe(comparison.missing)} that ${primary} has purged from ` +
          'its binary logs, and needs a re-seed',
      );
      return reseed(context, reseeding);
    case 'contained':
      return followPrimary(context, reseeding, { own, theirs });
  }
}

const describe = (set: GtidSet): string =>
  `${counted(count(set), 'transaction')} (${abbreviateGtidSet(set)})`;

/**
 * Compares a replica that receives from this primary, without stopping its receiver: it may be the
 * only one that acknowledges. For the same reason one with errant transactions goes on as it is
 * until its data may be replaced.
 * @returns the primary's status, if the replica only has to catch up and to be opened
 */
async function compareConnected(
  context: Context,
  { member, primary }: Rejoining,
  status: MemberStatus,
): Promise<MemberStatus | undefined> {
  const { receiver, applier, promise } = status;
  const isConnected =
    receiver.state === 'on' && follows(status, controlOf(context, primary).address);
  if (!isConnected) return undefined;
  const theirs = await readPrimary(context, primary);
  const comparison = compare(status, theirs);
  if (comparison.kind === 'errant') await controlOf(context, member).markErrant(status);
  if (comparison.kind === 'errant' || mustBeCopied(status, theirs)) {
    await checkWipe(context, { member, primary });
    return undefined;
  }
  const isGood =
    comparison.kind === 'contained' &&
    promise?.own === true &&
    applier.running &&
    applier.error === '';
  return isGood ? theirs : undefined;
}

/**
 * Stops the receiver, and lets the member apply what it received: only then does it show what it
 * has.
 */
async function stopAndApply(
  context: Context,
  task: Rejoining,
  before: MemberStatus,
): Promise<MemberStatus> {
  const control = controlOf(context, task.member);
  await control.stopReceiver();
  const stopped = await control.status();
  if (await isResetPrimary(context, task, stopped)) return stopped;
  // Start the applier only if it has work. A start counts as a write, which can cost a restart.
  if (!hasAppliedAll(stopped)) await control.startApplier(stopped);
  if (await isOnlyLagging(context, task, stopped)) return stopped;
  if (await isOnlyAwaitingCopy(context, task, stopped)) return stopped;
  try {
    return await waitFor(context, task, async () => {
      const status = await control.status();
      if (hasAppliedAll(status) || status.applier.error !== '') return { done: status };
      return {
        left: count(subtract(status.received, status.executed)),
        what: 'applying its relay log',
      };
    });
  } catch (error) {
    // One large transaction may take longer. Meanwhile nobody else may acknowledge.
    const isReplica =
      before.receiver.state === 'on' && follows(before, controlOf(context, task.primary).address);
    if (isReplica) await control.startReceiver();
    throw error;
  }
}

/**
 * Whether a replica of this primary has nothing of its own, and only needs time to apply. It can
 * acknowledge meanwhile.
 */
async function isOnlyLagging(
  context: Context,
  { primary }: Rejoining,
  status: MemberStatus,
): Promise<boolean> {
  const source = controlOf(context, primary);
  return (
    !hasAppliedAll(status) &&
    follows(status, source.address) &&
    status.promise?.own === true &&
    status.applier.error === '' &&
    compare(status, await source.status()).kind === 'contained'
  );
}

/** Whether a member's source is this one, whether or not it is connected. */
const follows = ({ receiver }: MemberStatus, { host, port }: Endpoint): boolean =>
  receiver.host === host && receiver.port === port;

/**
 * @throws Error while a member that lost its data, and with it its promise, must not
 * acknowledge for the primary
 */
async function checkNoLaterEpoch(
  { watch }: Context,
  { member, primary }: Rejoining,
): Promise<void> {
  await watch.refresh();
  const known = watch.known();
  const source = responding(known).find(({ name }) => name === primary);
  if (source === undefined)
    throw new Error(`its GTID set cannot be compared: the primary ${primary} is unreachable`);
  const reason = whyNotReceive(known, { member, primary: source });
  if (reason !== undefined)
    throw new Error(`it cannot safely replicate from ${primary} yet: ${reason}`);
}

/** The primary has all that the member has. */
async function followPrimary(
  context: Context,
  task: Reseeding,
  { own, theirs }: { own: MemberStatus; theirs: MemberStatus },
): Promise<void> {
  const { clock, journal } = context;
  const { member, primary } = task;
  const began = clock.now();
  if (own.isGivenUp) {
    // MySQL removes the tables first, and the list of executed transactions last.
    journal.note(
      'RESEED_INTERRUPTED',
      `The re-seed of ${member} was interrupted, so its data may be incomplete`,
    );
    return reseedOrFollow(context, task, own);
  }
  if (mustBeCopied(own, theirs)) return reseedOrFollow(context, task, own);
  if (own.applier.error !== '') return replaceBroken(context, task, own);
  await controlOf(context, member).follow(controlOf(context, primary).address, own);
  await catchUp(context, task, theirs);
  journal.note('REPLICATION_STARTED', `${member} replicates from ${primary}`, {
    durationMs: clock.now() - began,
  });
}

/**
 * Replaces the member's data. While that must wait, the member follows, closed for clients: the
 * primary may have no other to acknowledge.
 */
const reseedOrFollow = (context: Context, task: Reseeding, own: MemberStatus): Promise<void> =>
  reseedOr(context, task, () =>
    controlOf(context, task.member).follow(controlOf(context, task.primary).address, own),
  );

/** @param meanwhile what the member does while its data may not be replaced yet */
async function reseedOr(
  context: Context,
  task: Reseeding,
  meanwhile: () => Promise<void>,
): Promise<void> {
  try {
    await reseed(context, task);
  } catch (error) {
    if (error instanceof MustWaitError) await meanwhile();
    throw error;
  }
}

/**
 * Replaces the data of a member that cannot apply what it received: it would fail at the same
 * transaction again. While that must wait it goes on receiving, since its relay log acknowledges.
 * The receiver is stopped before anything is decided: else the member could acknowledge a commit
 * between the verdict and the deletion of its data.
 */
async function replaceBroken(
  context: Context,
  task: Reseeding,
  status: MemberStatus,
): Promise<void> {
  const { member, primary } = task;
  const control = controlOf(context, member);
  const problem = status.applier.error.slice(0, SHOWN);
  context.journal.warn(
    'APPLIER_FAILED',
    `${member} cannot apply replicated transactions: ${problem}`,
  );
  await control.stopReceiver();
  const isItsSource = follows(status, controlOf(context, primary).address);
  const receive = (): Promise<void> =>
    isItsSource ? control.startReceiver() : followWithoutRelayLog(context, task);
  await postponeForOutsideCause(control, status, receive);
  await reseedOr(context, task, receive);
}

/**
 * Points a member with a broken applier at the primary, if its relay log is redundant. It then
 * receives everything, which may be what the re-seed of another broken member is waiting for.
 */
const followWithoutRelayLog = (context: Context, { member, primary }: Rejoining): Promise<void> =>
  context.wiping.run(async () => {
    const control = controlOf(context, member);
    const source = controlOf(context, primary);
    const { executed: primarySet } = await source.status();
    await context.watch.refresh();
    const request = { members: context.watch.known(), victim: member, primary, primarySet };
    if (mayDiscardRelayLog(request)) await control.follow(source.address, await control.status());
  });

/** Waits until the member has all that the primary had. Then it counts, and serves reads. */
async function catchUp(context: Context, task: Reseeding, source: MemberStatus): Promise<void> {
  const control = controlOf(context, task.member);
  await receiveBacklog(context, task);
  const target = await catchUpTarget(context, task, source);
  const status = await waitFor(context, task, async () => {
    const now = await control.status();
    // Otherwise a login that is refused again would be repaired again and again, without backoff.
    const isAdmitted = !task.before.receiver.isRefused || now.receiver.state === 'on';
    if (isAdmitted && contains(now.executed, target)) return { done: now };
    if (now.receiver.error !== '' && now.receiver.state === 'off') {
      throw new Error(`its replication receiver thread stopped: ${now.receiver.error}`);
    }
    if (now.applier.error !== '' && task.before.applier.error !== '') return { done: now };
    if (now.applier.error !== '') {
      throw new Error(
        `its replication applier thread stopped: ${now.applier.error.slice(0, SHOWN)}`,
      );
    }
    const why = now.receiver.error === '' ? '' : ` (${now.receiver.error.slice(0, SHOWN)})`;
    return {
      left: count(subtract(target, now.executed)),
      what: `catching up${why}`,
      isBusy: now.receiver.state === 'on' && isApplying(now),
    };
  });
  if (!contains(status.executed, target)) return replaceBroken(context, task, status);
  // The primary has all that the member has. Its own promise also clears the errant mark.
  if (status.promise?.own !== true || status.isMarkedErrant) {
    await control.promise(
      Math.max(status.row?.epoch ?? 1, status.promise?.epoch ?? 1),
      status.serverUuid,
    );
  }
  await enterMode(context, task);
  if (status.offline) await control.openAsReplica();
  await control.warmReplicationLogin();
}

type Look<T> =
  | { readonly done: T }
  | {
      readonly left: number;
      readonly what: string;
      /** It is in the middle of a transaction, which may take any time. */
      readonly isBusy?: boolean;
    };

/** Looks again and again, as long as there is progress. */
async function waitFor<T>(
  { clock }: Context,
  { signal, report }: Rejoining,
  look: () => Promise<Look<T>>,
): Promise<T> {
  let best = { left: Infinity, at: clock.now() };
  for (;;) {
    signal.throwIfAborted();
    const seen = await look();
    if ('done' in seen) return seen.done;
    const text = `${seen.what}: ${counted(seen.left, 'transaction')} left`;
    report(text);
    if (seen.left < best.left || seen.isBusy === true) best = { left: seen.left, at: clock.now() };
    if (clock.now() - best.at > NO_PROGRESS_MS) {
      throw new Error(`${text}, but none was applied for ${NO_PROGRESS_MS / 1000} s`);
    }
    await clock.sleep(LOOK_MS, signal);
  }
}
