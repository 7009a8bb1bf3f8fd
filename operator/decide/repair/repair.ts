import { acknowledgments } from '../../../common/mysql/members.ts';
import type { Repair } from '../decision.ts';
import { isInItsMode } from '../failover/witness.ts';
import {
  responding,
  everything,
  type ReachableMember,
  type MemberObservation,
  type MemberStatus,
} from '../observation.ts';
import { hasHungCommits } from './compare.ts';
import { hasFailedSync, isSyncing, whyImproveRoute, whyLeaveProxy } from './sync-proxy.ts';
import { differs } from './unlogged.ts';

/**
 * How long a replica must appear to have errant transactions (transactions that the primary lacks)
 * before the operator starts a repair, in ms. The repair verifies the suspicion by comparing the
 * two members' GTID sets.
 */
export const ERRANT_MS = 1000;
/**
 * If a commit still hangs after this many milliseconds although a connected replica has received
 * it, the replica's acknowledgment is considered lost.
 */
export const LOST_ACKNOWLEDGMENT_MS = 300;

/**
 * Lists the repairs that members need under a working primary. Skips members that already have a
 * repair running.
 */
export function repairsFor(
  members: readonly MemberObservation[],
  primary: ReachableMember,
): readonly Repair[] {
  const needed = acknowledgments(members.length);
  const repairs: Repair[] = [];
  for (const member of responding(members)) {
    if (member.work !== undefined) continue;
    if (member.name === primary.name) {
      if (isAcknowledgmentLost(members, member)) {
        const reason =
          'a replica received its last commit, but the semisynchronous acknowledgment was lost';
        repairs.push({ member: member.name, action: 'release commits', reason });
      }
      repairs.push(...repairOfPrimary(member, needed));
      continue;
    }
    // Do not stop a seemingly errant replica while the primary's commits hang, because they may
    // need its acknowledgment.
    const mayStop =
      member.errantMs === 0 ||
      (primary.stalledMs < LOST_ACKNOWLEDGMENT_MS &&
        acknowledgersWithout(member, { members, primary, repairs }) >= needed);
    repairs.push(...repairOfReplica(mayStop ? member : withoutSuspicion(member), primary));
  }
  return [...repairs, ...routeImprovement({ members, primary, repairs })];
}

/**
 * Plans a change of route that is not urgent. A replica acknowledges nothing while it reconnects,
 * so only one changes at a time, and none while commits hang.
 */
function routeImprovement({ members, primary, repairs }: Others): readonly Repair[] {
  const isRerouting =
    repairs.some(({ action }) => action === 'reroute') ||
    members.some(({ work }) => work?.startsWith('reroute'));
  if (isRerouting || primary.stalledMs >= LOST_ACKNOWLEDGMENT_MS) return [];
  const idle = responding(members).filter(
    ({ name, work }) =>
      name !== primary.name && work === undefined && repairs.every(({ member }) => member !== name),
  );
  for (const member of idle) {
    const reason = whyImproveRoute(member, members);
    if (reason !== undefined) return [{ member: member.name, action: 'reroute', reason }];
  }
  return idle
    .filter(({ status }) => !status.receiver.isProxied)
    .filter(({ syncProxy }) => syncProxy?.responds === true && hasFailedSync(syncProxy))
    .map(({ name, syncProxy }) => ({
      member: name,
      action: 'purge relay log',
      reason: `its sync proxy ${syncProxy?.problem}`,
    }));
}

/** Treats the member as not errant, which postpones the check of suspected errant transactions. */
const withoutSuspicion = (member: ReachableMember): ReachableMember => ({ ...member, errantMs: 0 });

function repairOfPrimary({ name, status }: ReachableMember, needed: number): readonly Repair[] {
  const reasons = [
    ...(status.source || needed === 0 ? [] : ['semisynchronous replication is disabled on it']),
    ...status.unsafe,
  ];
  return reasons.length === 0
    ? []
    : [
        {
          member: name,
          action: 'fix settings',
          reason: reasons.join(', '),
        },
      ];
}

/**
 * Whether commits hang although a connected replica has received them. If a connection drops before
 * the replica acknowledges a transaction, MySQL never requests that acknowledgment again.
 * Acknowledging a later transaction would release the hung commit, but an idle cluster may have no
 * later transaction.
 */
function isAcknowledgmentLost(
  members: readonly MemberObservation[],
  { stalledMs, address, status }: ReachableMember,
): boolean {
  return (
    stalledMs >= LOST_ACKNOWLEDGMENT_MS &&
    responding(members).some((replica) => {
      const { state, host, port } = replica.status.receiver;
      return (
        state === 'on' &&
        replica.status.acknowledges &&
        !isSyncing(replica.syncProxy) &&
        host === address.host &&
        port === address.port &&
        hasHungCommits(everything(replica), status.executed, status.serverUuid)
      );
    })
  );
}

function repairOfReplica(member: ReachableMember, primary: ReachableMember): readonly Repair[] {
  const { name, status } = member;
  // A replica that differs stays offline, and `integrity.ts` re-seeds one at a time.
  const asIfOpen = differs(status) ? { ...member, status: { ...status, offline: false } } : member;
  const reason = whyRejoin(asIfOpen, primary);
  if (reason !== undefined) return [{ member: name, action: 'rejoin', reason }];
  const failure = whyLeaveProxy(member, primary);
  if (failure !== undefined) return [{ member: name, action: 'reroute', reason: failure }];
  return status.unsafe.length > 0
    ? [
        {
          member: name,
          action: 'fix settings',
          reason: status.unsafe.join(', '),
        },
      ]
    : [];
}

interface Others {
  readonly members: readonly MemberObservation[];
  readonly primary: ReachableMember;
  /** Repairs that are already planned, and will start at the same time. */
  readonly repairs: readonly Repair[];
}

/**
 * Counts the replicas that could still acknowledge commits while `member` is checked for errant
 * transactions (transactions that the primary lacks). The check stops a replica's receiver thread
 * until the relay log is applied, so checking all replicas at once would block every write.
 */
function acknowledgersWithout(
  member: ReachableMember,
  { members, primary, repairs }: Others,
): number {
  const busy = [member.name, primary.name, ...repairs.map((repair) => repair.member)];
  const isFree = (other: ReachableMember): boolean =>
    !busy.includes(other.name) &&
    other.work === undefined &&
    whyRejoin(withoutSuspicion(other), primary) === undefined;
  return responding(members).filter(isFree).length;
}

/** Why a member must rejoin; undefined when it is a good replica of this primary. */
export function whyRejoin(
  { status, errantMs }: ReachableMember,
  primary: ReachableMember,
): string | undefined {
  const { receiver, applier } = status;
  if (status.isGivenUp) return 'its re-seed is not complete';
  if (!status.superReadOnly || status.source) {
    return `it is writable, but ${primary.name} is the primary`;
  }
  if (receiver.host !== primary.address.host || receiver.port !== primary.address.port) {
    return `it does not replicate from ${primary.name}`;
  }
  if (receiver.state === 'off') {
    return receiver.error === ''
      ? 'its replication receiver thread is stopped'
      : `its replication receiver thread stopped: ${receiver.error}`;
  }
  if (receiver.isRefused) return `${primary.name} refuses its login`;
  if (applier.isDeadlocked) return applier.error;
  if (applier.error !== '')
    return `its replication applier thread stopped: ${applier.error.slice(0, 200)}`;
  if (!applier.running) return 'its replication applier thread is stopped';
  if (status.promise?.own !== true)
    return 'it is new or re-seeded, and does not count toward the quorum yet';
  if (errantMs >= ERRANT_MS) return `it has errant transactions that ${primary.name} lacks`;
  if (status.isMarkedErrant) return 'it is marked as errant';
  return status.offline ? 'it is in offline_mode' : whyCatchUp(status);
}

function whyCatchUp(status: MemberStatus): string | undefined {
  if (!status.acknowledges) return 'it does not acknowledge commits';
  if (isInItsMode(status)) return undefined;
  return `it must catch up for mysql.durability: ${status.durability}`;
}
