import { ofServer, subtract, union } from '../../common/gtid/set.ts';
import { keepsRelayLog } from '../decide/failover/followers.ts';
import type { MemberStatus } from '../decide/observation.ts';
import { compare } from '../decide/repair/compare.ts';
import { needsDemotion } from '../decide/roles.ts';
import { resumeSyncs } from '../mysql/durability.ts';
import { follow } from '../mysql/source.ts';
import { controlOf, settleEnough, type Context } from './context.ts';
import { closeClients, demote } from './demote.ts';
import type { PromotionMember, Promotion } from './promotion.ts';
import { recordEpoch } from './record-epoch.ts';
import { dropHalfReceived } from './repair/half-received.ts';
import { rotateLongBinlog } from './repair/rotate-binlog.ts';

/**
 * Failover step 5: makes the elected member the primary. The member commits a row that records the
 * new epoch (promotion number), while the replicas connect. The member accepts clients only after a
 * replica acknowledges that commit, which proves that the replica also has all earlier
 * transactions.
 * @param opensAt the earliest time at which it may accept clients
 * @throws Error if the commit is not acknowledged in time. The next failover finishes the work.
 */
export async function promote(
  context: Context,
  promotion: Promotion,
  opensAt = -Infinity,
): Promise<void> {
  const { name, status, epoch, followers, acknowledgments } = promotion;
  const { clock, journal } = context;
  const began = clock.now();
  const control = controlOf(context, name);
  const isForced = acknowledgments < context.acknowledgments;
  // A forced failover must work without replicas. If an earlier attempt partly promoted the elected
  // member, the member's commits still wait for a replica's acknowledgment. Demote the member first
  // to end that wait.
  if (isForced && needsDemotion(status) && (await demote(context, name)) === 'restarted') {
    throw new Error(`${name} had to be restarted before its promotion`);
  }
  // The last attempt may have failed because readers use up `max_connections`, which keeps the
  // replicas out. The gateways would move those readers after the promotion anyway.
  if (!isForced && isFailedPromotion(status) && !status.offline)
    await closeClients(context, control);
  await dropHalfReceived(context, promotion);
  if (!isForced) await rotateLongBinlog(context, promotion);
  const opened = Promise.withResolvers<boolean>();
  const primary = { name, status, isOpen: opened.promise };
  const ready = followers.map((follower) => startFollowing(context, follower, primary));
  try {
    if (status.guarantor !== undefined) await resumeSyncs(control);
    await control.becomeSource(acknowledgments, status);
    // The new primary's first commit needs a replica's acknowledgment.
    if (!isForced)
      await settleEnough(context.clock, ready, { enough: acknowledgments, graceMs: 0 });
    // This call throws if this operator has lost its leader election locks.
    context.locks.of(name);
    await recordEpoch(context, promotion);
    const recordedAt = clock.now();
    const role = promotion.handOverTo === undefined ? 'as the new primary' : 'for the other site';
    const acknowledged = isForced ? '' : ', and a replica acknowledged it';
    journal.note('EPOCH_RECORDED', `${name} recorded epoch ${epoch} ${role}${acknowledged}`, {
      durationMs: recordedAt - began,
    });
    // A forced promotion commits without a replica's acknowledgment. Restore that requirement
    // before clients write.
    if (isForced) await control.fixSettings('primary', context.acknowledgments);
    // The new primary may still be marked as errant (having transactions that an earlier primary
    // lacked). Its data is now authoritative, so clear the mark. `promise` does so by storing the
    // server UUID in the mark's place.
    if (status.isMarkedErrant) await control.promise(epoch, status.serverUuid);
    // Mark the cluster as initialized here too, because a cluster that was restored from a backup
    // never ran the bootstrap.
    if (!context.platform.initialized()) await context.platform.markInitialized();
    // Remember the epoch now, because the members could lose their data before the next poll.
    context.watch.knowEpoch(epoch);
    if (promotion.relayTo !== undefined || promotion.handOverTo !== undefined) return;
    // A timer can fire early.
    while (clock.now() < opensAt) await clock.sleep(Math.ceil(opensAt - clock.now()));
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

/** Whether the member was made a source, but no replica has acknowledged its epoch row. */
const isFailedPromotion = ({ source, row, serverUuid }: MemberStatus): boolean =>
  source && row?.serverUuid !== serverUuid;

interface NewPrimary extends PromotionMember {
  /** Resolves to true when the new primary accepts clients, or to false if it stays closed. */
  readonly isOpen: Promise<boolean>;
}

/**
 * Starts a background task that makes a member replicate from the new primary.
 * @returns a promise that resolves once the member is ready to acknowledge commits, and rejects if
 * the task fails
 */
function startFollowing(
  context: Context,
  follower: PromotionMember,
  primary: NewPrimary,
): Promise<void> {
  const { promise: ready, resolve, reject } = Promise.withResolvers<void>();
  // A former primary may be shutting down, so it is ready only once it has started replicating.
  if (!needsDemotion(follower.status)) resolve();
  const following = attachFollower(context, follower, { ...primary, ready: resolve });
  context.followings.set(follower.name, following);
  void following.then(reject);
  // Avoid an unhandled rejection: this promise is never awaited if the promotion fails first.
  ready.catch(() => undefined);
  return ready;
}

/**
 * Makes a fenced member replicate from the new primary. Never rejects: a member that fails is
 * repaired later.
 */
async function attachFollower(
  context: Context,
  { name, status }: PromotionMember,
  primary: NewPrimary & { readonly ready: () => void },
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
    // If the member was just demoted, reread its status. The demotion completes the commits that
    // were waiting for a replica's acknowledgment, which adds them to the member's GTID set.
    const now = isHalfPromoted ? await control.status() : status;
    if (compare(now, primary.status).kind === 'errant') await control.markErrant(now);
    // If changing the replication source will discard this member's relay log, the member may lose
    // transactions that it has acknowledged. So exclude the member from the failover quorum until
    // it has received those transactions again.
    if (!isHalfPromoted && !keepsRelayLog(status, address)) await control.giveUp();
    await follow(control, address, now);
    journal.note('REPLICATION_STARTED', `${name} replicates from ${primary.name}`, {
      durationMs: clock.now() - began,
    });
    primary.ready();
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
 * last the primary. If this promotion fails, a member without those transactions could be elected,
 * and they would be lost. So the replica must not serve reads until the promotion succeeds.
 */
const getsUnacknowledged = ({ executed, received }: MemberStatus, primary: MemberStatus): boolean =>
  !primary.superReadOnly ||
  ofServer(subtract(primary.executed, union(executed, received)), primary.serverUuid).size > 0;
