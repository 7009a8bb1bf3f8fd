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

/** Interval between polls of a member that is applying its relay log or catching up, ms. */
const POLL_MS = 20;
/**
 * Waiting for a member to apply or catch up fails after this long without progress, ms. The control
 * loop retries the repair later.
 */
const NO_PROGRESS_MS = 15_000;
/** The maximum number of characters of a replication error to include in a message. */
const SHOWN = 300;

/**
 * Turns a member in any state into a healthy replica. A member that already replicates from the
 * primary and has no errant transactions needs only the last step.
 * 1. Demote it, if it is still a primary.
 * 2. Stop its receiver, and let it apply its relay log.
 * 3. Compare its GTID set with the primary's.
 * 4. Start replication, or re-seed it first.
 * 5. Open it to readers once it has caught up.
 * @throws Error when a step fails; it is safe to retry at any time
 */
export async function rejoin(context: Context, task: Rejoining): Promise<void> {
  const { journal } = context;
  const { member, primary, signal } = task;
  const control = controlOf(context, member);
  // Wait for any task of the last promotion that is still making this member a replica. Two
  // concurrent source changes could discard transactions that it has just received.
  await context.followings.get(member);
  await context.locks.of(member).take();
  const before = await control.status();
  if (needsDemotion(before) && (await demote(context, member)) === 'restarted') return;
  signal.throwIfAborted();
  const reseeding = { ...task, errant: EMPTY_GTID_SET, before };
  // Re-enable semisynchronous acknowledgments, which an interrupted backlog transfer (backlog.ts)
  // leaves off. The primary may need them during any of the following steps.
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
 * Compares a connected replica with its primary without stopping the receiver, because it may be
 * the only replica that acknowledges commits. For the same reason, an errant replica keeps
 * replicating until it is safe to re-seed.
 * @returns the primary's status, if the replica only has to catch up and be opened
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
 * Stops the receiver and waits for the member to apply its relay log, so that its status reflects
 * all of its data.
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
  // Start the applier only if it has work. Starting it sets `wroteSinceStart`, which can force a
  // restart of mysqld before a re-seed.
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
    // A single large transaction can exceed the timeout. Restart the receiver, because there may be
    // no other replica to acknowledge commits in the meantime.
    const isReplica =
      before.receiver.state === 'on' && follows(before, controlOf(context, task.primary).address);
    if (isReplica) await control.startReceiver();
    throw error;
  }
}

/**
 * Whether a replica of this primary has no errant transactions, and only needs time to apply its
 * relay log. It can acknowledge commits in the meantime.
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

/** Whether the endpoint is the member's configured source, connected or not. */
const follows = ({ receiver }: MemberStatus, { host, port }: Endpoint): boolean =>
  receiver.host === host && receiver.port === port;

/**
 * Checks that a wiped member may replicate from this primary. The wipe erased its record of
 * failovers, so the other members must confirm that no newer primary exists.
 * @throws Error until they do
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

/** Rejoins a member whose transactions are all on the primary, re-seeding it if necessary. */
async function followPrimary(
  context: Context,
  task: Reseeding,
  { own, theirs }: { own: MemberStatus; theirs: MemberStatus },
): Promise<void> {
  const { clock, journal } = context;
  const { member, primary } = task;
  const began = clock.now();
  if (own.isGivenUp) {
    // Re-seed again even if the GTID set looks complete: CLONE removes the tables first, and the
    // GTID set last.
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
 * Re-seeds the member. If that is not safe yet, the member replicates while closed to clients,
 * because the primary may have no other replica to acknowledge its commits.
 */
const reseedOrFollow = (context: Context, task: Reseeding, own: MemberStatus): Promise<void> =>
  reseedOr(context, task, () =>
    controlOf(context, task.member).follow(controlOf(context, task.primary).address, own),
  );

/**
 * Re-seeds the member. If that is not safe yet, runs `meanwhile` and rethrows the MustWaitError.
 */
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
 * Re-seeds a member that cannot apply its relay log, since a retry would fail at the same
 * transaction. Until a re-seed is safe, the member keeps receiving, which is enough to acknowledge
 * commits. The receiver is stopped before the safety check, or the member could acknowledge a
 * commit between that check and the deletion of its data.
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
 * Points a member with a broken applier at the primary. That discards its relay log, so it is done
 * only if other members have those transactions. The member then receives all of the primary's
 * transactions, which the re-seed of another broken member may be waiting for.
 */
const followWithoutRelayLog = (context: Context, { member, primary }: Rejoining): Promise<void> =>
  context.wiping.run(async () => {
    const control = controlOf(context, member);
    const source = controlOf(context, primary);
    const { executed: primarySet } = await source.status();
    await context.watch.refresh();
    const input = { members: context.watch.known(), victim: member, primary, primarySet };
    if (mayDiscardRelayLog(input)) await control.follow(source.address, await control.status());
  });

/**
 * Waits until the member has caught up with `source`, then adds it to the quorum and opens it for
 * reads.
 */
async function catchUp(context: Context, task: Reseeding, source: MemberStatus): Promise<void> {
  const control = controlOf(context, task.member);
  await receiveBacklog(context, task);
  const target = await catchUpTarget(context, task, source);
  const status = await waitFor(context, task, async () => {
    const now = await control.status();
    // After a rejected login, wait until the receiver connects. Otherwise the repair would report
    // success and be repeated endlessly without backoff.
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
  // The member has caught up without errant transactions. Record the epoch under its own UUID,
  // which makes it count toward the quorum and clears any errant mark.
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

type PollResult<T> =
  | { readonly done: T }
  | {
      readonly left: number;
      readonly what: string;
      /** The applier is in the middle of a transaction, which counts as progress. */
      readonly isBusy?: boolean;
    };

/** Polls until the work is done. Throws after NO_PROGRESS_MS without progress. */
async function waitFor<T>(
  { clock }: Context,
  { signal, report }: Rejoining,
  poll: () => Promise<PollResult<T>>,
): Promise<T> {
  let best = { left: Infinity, at: clock.now() };
  for (;;) {
    signal.throwIfAborted();
    const seen = await poll();
    if ('done' in seen) return seen.done;
    const text = `${seen.what}: ${counted(seen.left, 'transaction')} left`;
    report(text);
    if (seen.left < best.left || seen.isBusy === true) best = { left: seen.left, at: clock.now() };
    if (clock.now() - best.at > NO_PROGRESS_MS) {
      throw new Error(`${text}, but none was applied for ${NO_PROGRESS_MS / 1000} s`);
    }
    await clock.sleep(POLL_MS, signal);
  }
}
