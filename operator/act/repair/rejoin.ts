import {
  contains,
  count,
  EMPTY_GTID_SET,
  abbreviateGtidSet,
  subtract,
  type GtidSet,
} from '../../../common/gtid/set.ts';
import {
  everything,
  responding,
  hasAppliedAll,
  type MemberStatus,
} from '../../decide/observation.ts';
import { whyNotReceive } from '../../decide/quorum.ts';
import { isApplying } from '../../decide/repair/backlog.ts';
import { compare } from '../../decide/repair/compare.ts';
import { isCloneFaster } from '../../decide/repair/seed.ts';
import { mustBeCopied } from '../../decide/repair/unlogged.ts';
import { mayDiscardRelayLog } from '../../decide/repair/wipe.ts';
import { follows, needsDemotion } from '../../decide/roles.ts';
import { counted } from '../../diagnose/text.ts';
import { follow, resumeAcknowledging } from '../../mysql/source.ts';
import { controlOf, type Context, type Rejoining } from '../context.ts';
import { demote } from '../demote.ts';
import { catchUpTarget, enterMode } from '../durability.ts';
import {
  countingCrash,
  isSameDeadlock,
  postponeForOutsideCause,
  readConfirmedStatus,
  reportFailure,
  stopIfReplaceable,
} from './applier-error.ts';
import { pollDurableCopies } from './durable-copies.ts';
import { readPrimary } from './read-primary.ts';
import { rerouteIfNeeded } from './reroute.ts';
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
 * How long to wait for a member that makes no progress in applying its relay log or catching up,
 * ms. The repair then fails, and the control loop retries it later.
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
  // A background task of the last promotion may still be changing this member's replication source.
  // Wait for that task, because two concurrent source changes could discard transactions that the
  // member has just received.
  await context.followings.get(member);
  await context.locks.of(member).take();
  const before = await readConfirmedStatus(context, task);
  if (needsDemotion(before) && (await demote(context, member)) === 'restarted') return;
  signal.throwIfAborted();
  const reseeding = { ...task, errant: EMPTY_GTID_SET, before };
  if (!before.acknowledges) await resumeAcknowledging(control, before);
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
 * Compares the GTID sets of a connected replica and the primary without stopping replication,
 * because this replica may be the only one that can acknowledge commits. For the same reason, a
 * replica that is errant or cannot apply keeps receiving until it can safely be re-seeded.
 * @returns the primary's status, if the replica only needs to catch up and start serving reads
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
  if (applier.error !== '') {
    await stopIfReplaceable(context, { member, primary }, status);
    return undefined;
  }
  const isGood = comparison.kind === 'contained' && promise?.own === true && applier.running;
  return isGood ? theirs : undefined;
}

/**
 * Stops the receiver and waits for the member to apply its relay log, so that the executed GTID set
 * includes every received transaction.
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
  // Start the applier only if the relay log has unapplied transactions. Starting the applier counts
  // as a write (`wroteSinceStart`), which can force an extra mysqld restart if the member is
  // re-seeded later.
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
    // The wait can time out while the member applies one large transaction. Restart the receiver
    // before rethrowing, because this member may be the only replica that can acknowledge the
    // primary's commits.
    const isReplica =
      before.receiver.state === 'on' && follows(before, controlOf(context, task.primary).address);
    if (isReplica) await control.startReceiver();
    throw error;
  }
}

/**
 * Whether a replica of this primary has no errant transactions, and only needs time to apply its
 * relay log. Such a replica can acknowledge commits while it catches up.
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

/**
 * Checks that it is safe for a member whose data was wiped to replicate from `primary`. The member
 * has lost its record of failovers, and so cannot tell whether `primary` was replaced. The other
 * members must confirm that no newer primary exists.
 * @throws Error if the other members have not confirmed that yet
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
    // Repeat an interrupted re-seed even if the GTID set looks complete. Tables may be missing,
    // because CLONE removes the tables first and the GTID set last.
    journal.note(
      'RESEED_INTERRUPTED',
      `The re-seed of ${member} was interrupted, so its data may be incomplete`,
    );
    return reseedOrFollow(context, task, own);
  }
  if (mustBeCopied(own, theirs)) return reseedOrFollow(context, task, own);
  if (own.applier.error !== '') return replaceBroken(context, task, own);
  const control = controlOf(context, member);
  await countingCrash(control, { own, theirs }, async () => {
    await follow(control, controlOf(context, primary).address, own);
    await catchUp(context, task, theirs);
  });
  journal.note('REPLICATION_STARTED', `${member} replicates from ${primary}`, {
    durationMs: clock.now() - began,
  });
}

/**
 * Re-seeds the member. If a re-seed is not safe yet, makes the member replicate in the meantime,
 * because the primary may have no other replica to acknowledge commits. The member serves no
 * clients while it waits.
 */
const reseedOrFollow = (context: Context, task: Reseeding, own: MemberStatus): Promise<void> =>
  reseedOr(context, task, () =>
    follow(controlOf(context, task.member), controlOf(context, task.primary).address, own),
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
 * Re-seeds a member that cannot apply its relay log, since restarting the applier would fail at the
 * same transaction. A re-seed deletes the member's data, so it first checks that no acknowledged
 * write would be lost. The receiver is stopped during that check, so that the member cannot
 * acknowledge another write. If the re-seed must wait, the receiver runs again, because the primary
 * may need the acknowledgments.
 */
async function replaceBroken(
  context: Context,
  task: Reseeding,
  status: MemberStatus,
): Promise<void> {
  const { member, primary } = task;
  const control = controlOf(context, member);
  await control.stopReceiver();
  const isItsSource = follows(status, controlOf(context, primary).address);
  const receive = (): Promise<void> =>
    isItsSource ? control.startReceiver() : followWithoutRelayLog(context, task);
  if (status.applier.isDeadlocked && !isSameDeadlock(task.before, status)) {
    await receive();
    throw new Error('its replication applier may be deadlocked, which the next attempt checks');
  }
  reportFailure(context, member, status);
  await postponeForOutsideCause(control, status, receive);
  await reseedOr(context, task, receive);
}

/**
 * Makes a member with a broken applier receive transactions from the primary. The member then holds
 * another copy of those transactions, which can make it safe to re-seed a second broken member.
 * Changing the replication source discards the relay log, so this function does nothing unless
 * other members have the transactions in that log.
 */
const followWithoutRelayLog = (context: Context, { member, primary }: Rejoining): Promise<void> =>
  context.wiping(async () => {
    const control = controlOf(context, member);
    const source = controlOf(context, primary);
    const { executed: primarySet } = await source.status();
    const own = everything({ status: await control.status() });
    const members = await pollDurableCopies(context, member, own);
    const input = { members, victim: member, primary, primarySet };
    if (mayDiscardRelayLog(input)) await follow(control, source.address, await control.status());
  });

/**
 * Waits until the member has caught up with `source`. The member then counts toward the quorum, and
 * starts serving reads.
 */
async function catchUp(context: Context, task: Reseeding, source: MemberStatus): Promise<void> {
  const control = controlOf(context, task.member);
  const target = await catchUpTarget(context, task, source);
  const status = await waitFor(context, task, async () => {
    const now = await control.status();
    // If the primary was rejecting this member's replication login before the repair, also wait
    // until the receiver connects. Otherwise the repair could succeed while the login still fails.
    // The operator backs off only after a failed repair, so it would repeat this repair without
    // pause.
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
    await rerouteIfNeeded(context, task, now);
    const why = now.receiver.error === '' ? '' : ` (${now.receiver.error.slice(0, SHOWN)})`;
    return {
      left: count(subtract(target, now.executed)),
      what: `catching up${why}`,
      isBusy: now.receiver.state === 'on' && isApplying(now),
    };
  });
  if (!contains(status.executed, target)) return replaceBroken(context, task, status);
  // The member has caught up without errant transactions, so let it count toward the failover
  // quorum. To do so, store the epoch (the promotion counter) and the member's own server UUID on
  // the member. Storing them also clears the member's "errant" mark.
  if (status.promise?.own !== true || status.isMarkedErrant) {
    await control.promise(
      Math.max(status.row?.epoch ?? 1, status.promise?.epoch ?? 1),
      status.serverUuid,
    );
  }
  await enterMode(context, task);
  // The gateways would take the connections that an open member has closed for killed ones.
  if (status.offline && !status.isStopping) await control.openAsReplica();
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
