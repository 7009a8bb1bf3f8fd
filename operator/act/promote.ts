import { ofServer, subtract, union } from '../../common/gtid/set.ts';
import { backlogOf, SMALL_BACKLOG } from '../decide/backlog.ts';
import { compare } from '../decide/compare.ts';
import { keepsRelayLog } from '../decide/followers.ts';
import type { MemberStatus } from '../decide/observation.ts';
import { needsDemotion } from '../decide/roles.ts';
import { resumeSyncs } from '../mysql/durability.ts';
import { receiveBacklog } from './backlog.ts';
import { controlOf, settleEnough, type Context } from './context.ts';
import { closeClients, demote } from './demote.ts';
import { dropHalfReceived } from './half-received.ts';
import type { PromotionMember, Promotion } from './promotion.ts';
import { recordEpoch } from './record-epoch.ts';
import { rotateLongBinlog } from './rotate-binlog.ts';

/**
 * Failover step 5: makes a fenced member the primary. Its replicas connect concurrently, since its
 * epoch row needs their acknowledgment. That acknowledgment also covers all earlier transactions.
 * Only then does the new primary accept clients.
 * @throws Error when the row was not acknowledged in time. The next failover finishes the work.
 */
export async function promote(context: Context, promotion: Promotion): Promise<void> {
  const { name, status, epoch, followers, acknowledgments } = promotion;
  const { clock, journal } = context;
  const began = clock.now();
  const control = controlOf(context, name);
  const isForced = acknowledgments < context.acknowledgments;
  // In a forced failover, demote a partly promoted winner first. It still waits for
  // acknowledgments, and there may be no replica left to send them.
  if (isForced && needsDemotion(status) && (await demote(context, name)) === 'restarted') {
    throw new Error(`${name} had to be restarted before its promotion`);
  }
  await dropHalfReceived(context, promotion);
  if (!isForced) await rotateLongBinlog(context, promotion);
  const opened = Promise.withResolvers<boolean>();
  const primary = { name, status, isOpen: opened.promise };
  const ready = followers.map((follower) => startFollowing(context, follower, primary));
  try {
    if (status.guarantor !== undefined) await resumeSyncs(control);
    await control.becomeSource(acknowledgments, status);
    // Wait for the replicas before the first commit, because a replica that is fetching a large
    // backlog does not acknowledge what it receives.
    if (!isForced)
      await settleEnough(context.clock, ready, { enough: acknowledgments, graceMs: 0 });
    // Throws if this operator has lost its locks.
    context.locks.of(name);
    await recordEpoch(context, promotion);
    const recordedAt = clock.now();
    const acknowledged = isForced ? '' : ', and a replica acknowledged it';
    journal.note(
      'EPOCH_RECORDED',
      `${name} recorded epoch ${epoch} as the new primary${acknowledged}`,
      { durationMs: recordedAt - began },
    );
    // Client writes must require an acknowledgment again after a forced promotion.
    if (isForced) await control.fixSettings('primary', context.acknowledgments);
    // The new primary's transactions are now authoritative, so clear its errant mark. Recording the
    // epoch with its own UUID overwrites the mark.
    if (status.isMarkedErrant) await control.promise(epoch, status.serverUuid);
    // Mark the cluster as initialized here too, because a cluster that was restored from a backup
    // never ran the bootstrap.
    if (!context.platform.initialized()) await context.platform.markInitialized();
    // Remember the epoch now, because the members could lose their data before the next poll.
    context.watch.knowEpoch(epoch);
    if (promotion.relayTo !== undefined) return;
    await control.openAsPrimary();
    journal.note('PRIMARY_WRITABLE', `${name} now accepts writes`, {
      durationMs: clock.now() - recordedAt,
    });
    opened.resolve(true);
  } finally {
    opened.resolve(false);
  }
  if (status.promise?.own !== true) await control.promise(epoch, status.serverUuid);
}

interface NewPrimary extends PromotionMember {
  /** Resolves to true when the new primary accepts clients, or to false if it stays closed. */
  readonly isOpen: Promise<boolean>;
}

/** Whether a member can acknowledge as soon as it connects. */
const isClose = (status: MemberStatus, primary: MemberStatus): boolean =>
  status.acknowledges && backlogOf(status, primary) <= SMALL_BACKLOG;

/**
 * Starts a background task that makes a member replicate from the new primary.
 * @returns resolves when that member will acknowledge the next commit, and rejects if it has failed
 */
function startFollowing(
  context: Context,
  follower: PromotionMember,
  primary: NewPrimary,
): Promise<void> {
  const { promise: caughtUp, resolve, reject } = Promise.withResolvers<void>();
  // A nearly caught-up replica counts as ready at once. An old primary may be about to stop, so it
  // counts only once it replicates.
  if (isClose(follower.status, primary.status) && !needsDemotion(follower.status)) resolve();
  const following = follow(context, follower, { ...primary, caughtUp: resolve });
  context.followings.set(follower.name, following);
  void following.then(reject);
  // Avoid an unhandled rejection: this promise is never awaited if the promotion fails first.
  caughtUp.catch(() => undefined);
  return caughtUp;
}

/**
 * Makes a fenced member replicate from the new primary. Never rejects: a member that fails is
 * repaired later.
 */
async function follow(
  context: Context,
  { name, status }: PromotionMember,
  primary: NewPrimary & { readonly caughtUp: () => void },
): Promise<void> {
  const { clock, journal } = context;
  const began = clock.now();
  try {
    const isHalfPromoted = needsDemotion(status);
    if (isHalfPromoted && (await demote(context, name)) === 'restarted') return;
    const control = controlOf(context, name);
    const { address } = controlOf(context, primary.name);
    const mustHide =
      !isHalfPromoted && !status.offline && getsUnacknowledged(status, primary.status);
    if (mustHide) await closeClients(context, control);
    // Reread the status after a demotion, which adds the hung commits to the member's GTID set.
    const now = isHalfPromoted ? await control.status() : status;
    if (compare(now, primary.status).kind === 'errant') await control.markErrant(now);
    // Changing the source discards this member's relay log, so exclude it from the quorum until it
    // has received everything again.
    if (!isHalfPromoted && !keepsRelayLog(status, address)) await control.giveUp();
    await control.follow(address, now);
    journal.note('REPLICATION_STARTED', `${name} replicates from ${primary.name}`, {
      durationMs: clock.now() - began,
    });
    if (!isClose(status, primary.status)) {
      await receiveBacklog(context, { member: name, primary: primary.name });
    }
    primary.caughtUp();
    if (mustHide && (await primary.isOpen)) await control.openAsReplica();
  } catch (error) {
    journal.warn(
      'REPLICATION_START_FAILED',
      `${name} could not start replicating from ${primary.name}: ${(error as Error).message}`,
    );
  }
}

/**
 * Whether a replica will receive unacknowledged transactions that the new primary wrote when it was
 * primary before. Until the epoch row is acknowledged, a member without those transactions could
 * still win, so the replica stays closed to readers until then.
 */
const getsUnacknowledged = ({ executed, received }: MemberStatus, primary: MemberStatus): boolean =>
  !primary.superReadOnly ||
  ofServer(subtract(primary.executed, union(executed, received)), primary.serverUuid).size > 0;
