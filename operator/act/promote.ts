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
 * Step 5: makes a fenced member the primary. Its followers connect at the same time, since its
 * epoch row waits for their acknowledgment. Once the row is acknowledged, so is all that came
 * before it. Only then do clients get in.
 * @throws Error when the row was not acknowledged in time. The next failover finishes the work.
 */
export async function promote(context: Context, promotion: Promotion): Promise<void> {
  const { name, status, epoch, followers, acknowledgments } = promotion;
  const { clock, journal } = context;
  const began = clock.now();
  const control = controlOf(context, name);
  const isForced = acknowledgments < context.acknowledgments;
  // Half promoted, it still waits for acknowledgments, which nobody may be left to give.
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
    // A follower never acknowledges what it receives as a part of its backlog.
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
    // All that clients write from now on needs an acknowledgment again.
    if (isForced) await control.fixSettings('primary', context.acknowledgments);
    // Its history is the valid one now. Its own promise clears the errant mark.
    if (status.isMarkedErrant) await control.promise(epoch, status.serverUuid);
    // A cluster that was brought back from a backup has had no first start.
    if (!context.platform.initialized()) await context.platform.markInitialized();
    // The next answer of any member may come after its data is lost.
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
  /** Whether clients got in, once that is known. */
  readonly isOpen: Promise<boolean>;
}

/** Whether a member can acknowledge as soon as it connects. */
const isClose = (status: MemberStatus, primary: MemberStatus): boolean =>
  status.acknowledges && backlogOf(status, primary) <= SMALL_BACKLOG;

/** @returns settles when the follower will acknowledge the next commit, or has failed */
function startFollowing(
  context: Context,
  follower: PromotionMember,
  primary: NewPrimary,
): Promise<void> {
  const { promise: caughtUp, resolve, reject } = Promise.withResolvers<void>();
  // An old primary may be about to stop, so it is not relied on before it follows.
  if (isClose(follower.status, primary.status) && !needsDemotion(follower.status)) resolve();
  const following = follow(context, follower, { ...primary, caughtUp: resolve });
  context.followings.set(follower.name, following);
  void following.then(reject);
  // Nobody awaits it if the promotion fails first.
  caughtUp.catch(() => undefined);
  return caughtUp;
}

/**
 * Lets a fenced member follow the new primary. Never rejects: a member that fails is repaired
 * later.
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
    // A demotion lets hung commits complete, so only now does its status list them.
    const now = isHalfPromoted ? await control.status() : status;
    if (compare(now, primary.status).kind === 'errant') await control.markErrant(now);
    // It loses what it received, and counts again once it has received everything anew.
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
 * Whether a follower will get transactions that no member has acknowledged: the new primary's own,
 * from an earlier time as primary. Until the epoch row is acknowledged another primary without
 * them may win, so clients must not read them. The follower is closed until then.
 */
const getsUnacknowledged = ({ executed, received }: MemberStatus, primary: MemberStatus): boolean =>
  !primary.superReadOnly ||
  ofServer(subtract(primary.executed, union(executed, received)), primary.serverUuid).size > 0;
