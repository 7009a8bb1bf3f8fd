import { contains } from '../../common/gtid/set.ts';
import { EPOCH_LEASE_MS } from '../../common/mysql-client/topology/epoch-lease.ts';
import type { Failover } from '../decide/decision.ts';
import { epochAfterLoss, nextEpoch } from '../decide/epoch.ts';
import { everything, type ReachableMember } from '../decide/observation.ts';
import { counts } from '../decide/quorum.ts';
import { isOpen } from '../decide/roles.ts';
import {
  controlOf,
  forTask,
  graceFor,
  RefusedError,
  settleEnough,
  type Context,
  ownSite,
} from './context.ts';
import { closeClients } from './demote.ts';

/** How much faster than a client's clock the operator's clock may run. */
const CLOCK_RATE = 1.05;

/**
 * The result of fencing: members that are detached from the old primary and have durably recorded
 * the new epoch number.
 */
export interface Fenced {
  readonly epoch: number;
  /** The fenced members, each with its status as read after fencing. */
  readonly members: readonly ReachableMember[];
  /** From this time on, no client accepts a result from an earlier primary. */
  readonly leasesExpireAt: number;
}

/**
 * Failover step 3: fences the members, and has them durably record (promise) the new epoch. Once a
 * quorum has done so, the old primary cannot get a commit acknowledged, even if it is still
 * running. A member that responds too late is left unchanged, because it may be needed as a
 * replica.
 * @throws RefusedError when the fenced members do not form a quorum
 */
export async function fence(
  context: Context,
  plan: Failover,
  seen: readonly ReachableMember[],
): Promise<Fenced> {
  const began = context.clock.now();
  const isForced = plan.accept !== undefined;
  const needed = isForced ? 0 : context.quorum;
  // After a forced promotion of this site, the other may have used later epochs.
  const mayHaveLost = isForced || plan.site === ownSite(context);
  const epoch = (mayHaveLost ? epochAfterLoss : nextEpoch)([...context.watch.known(), ...seen]);
  const late = new AbortController();
  const task = forTask(context, late.signal);
  const fences = seen.map((member) => fenceMember(task, member, epoch));
  const enough = isForced ? seen.length : needed + seen.filter((member) => !counts(member)).length;
  const members = await settleEnough(context.clock, fences, { enough, graceMs: graceFor(plan) });
  late.abort(new Error('the failover has continued without this member'));
  const counting = members.filter(counts).length;
  if (counting < needed) {
    throw new RefusedError(
      `only ${counting} of ${needed} required members could be fenced`,
      'The operator will retry. Start the unreachable members.',
    );
  }
  const names = members.map(({ name }) => name).sort();
  if (plan.awaited !== undefined && !names.includes(plan.awaited))
    throw new Error(`${plan.awaited}, the last primary, was not fenced in time`);
  context.journal.note(
    'MEMBERS_FENCED',
    `${names.join(' and ')} fenced: the old primary can no longer get a commit acknowledged`,
    { members: names, durationMs: context.clock.now() - began },
  );
  // A fenced primary has no clients left. Any other member may be a primary that is only cut off,
  // even if it seems to refuse connections.
  const areAllFenced = counting === context.controls.size;
  const leaseMs = areAllFenced ? 0 : EPOCH_LEASE_MS * CLOCK_RATE;
  return { epoch, members, leasesExpireAt: context.clock.now() + leaseMs };
}

/**
 * Whether a member may have sessions that take it for the primary. They outlast a `read_only` that
 * an administrator has set.
 */
function mayHaveWriters(member: ReachableMember): boolean {
  const { offline, source, row, serverUuid } = member.status;
  return isOpen(member) || (!offline && source && row?.serverUuid === serverUuid);
}

/**
 * Fences one member, and has it durably record (promise) the new epoch.
 * If the member is an old primary that still accepts clients, the clients are disconnected first.
 * The member could be elected again, which completes its waiting commits. Connected clients would
 * then see those commits succeed before any replica has acknowledged the new epoch.
 * @returns the member with its status as read after fencing
 * @throws RefusedError when the member has lost transactions that it had received. The member then
 * no longer counts toward the quorum
 */
export async function fenceMember(
  context: Context,
  member: ReachableMember,
  epoch: number,
): Promise<ReachableMember> {
  const control = controlOf(context, member.name);
  if (mayHaveWriters(member)) await closeClients(context, control);
  await control.fence(member.status);
  await control.promise(epoch, undefined);
  const status = await control.status();
  if (contains(everything({ status }), member.status.received)) return { ...member, status };
  await control.giveUp();
  throw new RefusedError(
    `${member.name} lost received transactions while it was fenced`,
    'Start the last primary with its existing data directory.',
  );
}
