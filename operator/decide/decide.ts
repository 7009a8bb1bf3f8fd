import { ACCEPT_LOSS, type Decision, type Repair } from './decision.ts';
import { highestRow } from './epoch.ts';
import {
  describeHungDisk,
  hasBadDisk,
  hasHungDisk,
  isBlockedByDisk,
  reportWaitingWrites,
} from './failover/disk.ts';
import { waitIfBusy } from './failover/overload.ts';
import { planFailover } from './failover/plan-failover.ts';
import { planSwitchover } from './failover/switchover.ts';
import { withFindings } from './findings.ts';
import {
  responding,
  hasAppliedAll,
  isLastCopy,
  type ReachableMember,
  type ClusterObservation,
  type MemberObservation,
} from './observation.ts';
import { mayFence } from './quorum.ts';
import { planGtidRepair, repairing, withIntegrityRepairs } from './repair/integrity.ts';
import { planCopy } from './repair/last-copy.ts';
import { withOlderDetached, withUpgradeNote } from './repair/older-members.ts';
import { repairsFor } from './repair/repair.ts';
import { describeFallback, isBlockedByProxy } from './repair/sync-proxy.ts';
import { hears, isClosed, isHalfDone, isOpen, lastPrimary } from './roles.ts';

/**
 * A primary counts as silent when neither the operator nor the replicas have heard from it for this
 * long, ms.
 */
export const SILENCE_MS = 1000;
/** Commits that hang for this long trigger a failover, ms. */
export const STALL_MS = 1500;
/**
 * How long commits must hang to trigger a failover while the replicas still receive data or
 * heartbeats from the primary, ms. This exceeds STALL_MS, because the primary may just be busy with
 * one huge transaction.
 */
export const HEARD_STALL_MS = 3000;

/**
 * Chooses the operator's next action. This is a pure function of the observation. A wrong
 * observation can cause a needless failover, but cannot lose a write, because every failover fences
 * the old primary.
 */
export function decide(observation: ClusterObservation): Decision {
  const { members } = observation;
  const epoch = highestRow(members)?.epoch;
  if (epoch === undefined && responding(members).every(isEmpty)) return withoutData(observation);
  if (epoch !== undefined && epoch < observation.lastEpoch) return withOldData(observation, epoch);
  const primary = lastPrimary(members);
  if (primary === undefined) {
    return planFailover(observation, 'no-primary', {
      reason: 'no member has the data of the last primary',
    });
  }
  const { name, contact } = primary;
  switch (contact.kind) {
    case 'answers': {
      const there = primary as ReachableMember;
      const decision = planGtidRepair(observation, there) ?? whenResponding(observation, there);
      return withUpgradeNote(withFindings(decision, members, there), members, there);
    }
    case 'refused':
      return contact.isExiting
        ? planFailover(observation, 'crashed', {
            from: name,
            reason: `${name} is down: mysqld is exiting`,
          })
        : whenCrashed(observation, name);
    case 'stopping':
      return planFailover(observation, 'stopping', {
        from: name,
        reason: `${name} is shutting down`,
      });
    case 'silent':
      return whenSilent(observation, primary, contact.forMs);
    case 'unusable':
      return unreachableFromHere(name, contact.problem);
  }
  return contact satisfies never;
}

const isEmpty = ({ status }: ReachableMember): boolean =>
  status.executed.size === 0 && status.received.size === 0;

/**
 * Chooses the next action for the case that every responding member is empty. The cluster is not
 * necessarily new: all disks may have been wiped, or a member that has not responded may have data.
 * So the operator bootstraps only if all members respond and the cluster has never had data.
 */
function withoutData({ members, initialized }: ClusterObservation): Decision {
  const there = responding(members);
  const missing = members.filter(({ name }) => there.every((member) => member.name !== name));
  const [first] = members;
  if (missing.length > 0 || first === undefined) {
    const names = missing.map(({ name }) => name).join(' and ');
    const reason =
      there.length === 0
        ? 'no member is reachable yet'
        : `no reachable member has data, but ${names} may have some`;
    return { kind: 'wait', situation: initialized ? 'emptied' : 'first-start', reason };
  }
  const wasBegun = there.every(({ status }) => status.promise?.own === true);
  if (!initialized || wasBegun) {
    const reason = wasBegun
      ? 'the initialization of the cluster was interrupted'
      : 'all members are empty, and the cluster has never been initialized';
    return { kind: 'first-start', situation: 'first-start', primary: first.name, reason };
  }
  return {
    kind: 'refuse',
    situation: 'emptied',
    reason: 'all members are empty, but this cluster previously held data',
    remedy:
      'Restore the data directory of a member, or start over with an empty cluster:' +
      ' npx holdfast reset (on Kubernetes: remove the installation with its data).',
  };
}

/**
 * Refuses to promote a member when all remaining data predates the last known promotion. Continuing
 * with that data would silently lose the writes that were acknowledged later.
 */
function withOldData({ members, lastEpoch }: ClusterObservation, epoch: number): Decision {
  const behind = responding(members).filter(({ status }) => !hasAppliedAll(status));
  const names = behind.map(({ name }) => name).join(' or ');
  const fate = names === '' ? 'is lost' : `is lost or unapplied in the relay log of ${names}`;
  return {
    kind: 'refuse',
    situation: 'emptied',
    reason: `the data of epoch ${lastEpoch} ${fate}, and only older data of epoch ${epoch} remains`,
    remedy: `Restore the newer data directory. If it is permanently lost, run ${ACCEPT_LOSS}.`,
  };
}

/** Chooses the next action for the case that the last promoted primary responds to polls. */
function whenResponding(observation: ClusterObservation, primary: ReachableMember): Decision {
  const { members, leaving } = observation;
  const { name: from } = primary;
  const lastCopy = planCopy(members, primary);
  if (lastCopy !== undefined) return lastCopy;
  if (isLastCopy(primary)) {
    const reason = `${from} can accept writes again, because another member now has its data`;
    return planFailover(observation, 'last-copy', {
      from,
      isOpen: isOpen(primary),
      prefer: from,
      reason,
    });
  }
  if (isClosed(primary)) {
    return planFailover(observation, 'no-primary', {
      reason: `${from}, the last primary, is running again but does not accept clients`,
    });
  }
  if (!isOpen(primary)) return whenHalfOpen(observation, primary);
  if (isHalfDone(members)) {
    const reason = 'an earlier failover was interrupted';
    return planFailover(observation, 'half-done', { from, isOpen: true, reason });
  }
  if (isBlockedByDisk(primary) && canOthersTakeOver(members, from))
    return planFailover(observation, 'stalled', { from, isOpen: true, reason: blameDisk(primary) });
  const allowed = (wanted: readonly Repair[]): readonly Repair[] =>
    withOlderDetached(wanted, observation, primary).filter(
      ({ member }) => !leaving.includes(member),
    );
  const repairs = allowed(repairsFor(members, primary));
  const busy = waitIfStalledByLoad(observation, primary);
  if (busy === undefined && isCutOff(observation, primary, repairs)) {
    const reason = `${describeStall(primary)}: it cannot reach its replicas, or its disk is stalled`;
    return planFailover(observation, 'stalled', { from, isOpen: true, reason });
  }
  const switchover = planSwitchover(observation, primary);
  if (switchover?.kind === 'failover') return switchover;
  const all = allowed(withIntegrityRepairs(repairs, members, primary));
  if (all.length > 0) return repairing(all);
  return switchover ?? busy ?? whenWorking(members, primary);
}

const blameDisk = (primary: MemberObservation): string =>
  `${describeHungDisk(primary)}, and clients are waiting: its disk is stalled`;

/** Whether the replicas can replace the primary without its help, and have working disks. */
function canOthersTakeOver(members: readonly MemberObservation[], primary: string): boolean {
  const verdict = mayFence(members, primary);
  const replicas = members.filter(({ name }) => name !== primary);
  return verdict.kind === 'may' && !verdict.drain && !replicas.some(hasBadDisk);
}

function waitIfStalledByLoad(
  observation: ClusterObservation,
  primary: MemberObservation,
): Decision | undefined {
  if (primary.stalledMs < STALL_MS) return undefined;
  const isHeard = replicasThatHear(observation, primary.name).length > 0;
  const timeoutMs = isHeard ? HEARD_STALL_MS : STALL_MS;
  return waitIfBusy(observation, primary, {
    forMs: primary.stalledMs,
    timeoutMs,
    isCutOff: !isHeard,
  });
}

/**
 * Chooses the next action when the primary neither accepts writes nor is fully demoted: it is
 * shutting down, or its promotion or demotion was interrupted.
 */
function whenHalfOpen(
  observation: ClusterObservation,
  { name: from, status }: ReachableMember,
): Decision {
  if (status.readOnly) {
    const reason = `the promotion or demotion of ${from} was interrupted`;
    return planFailover(observation, 'half-done', { from, reason });
  }
  const reason = `${from} is in offline_mode, probably because it is shutting down`;
  return planFailover(observation, 'stopping', { from, isOpen: true, reason });
}

/**
 * Whether the primary's commits hang although enough replicas respond and could take over. False
 * while a replica needs a repair, because that repair may be enough to unblock the commits.
 */
function isCutOff(
  observation: ClusterObservation,
  primary: ReachableMember,
  repairs: readonly Repair[],
): boolean {
  const { name, stalledMs } = primary;
  if (stalledMs < STALL_MS || repairs.some(({ member }) => member !== name)) return false;
  const verdict = mayFence(observation.members, name);
  const stallTimeoutMs = replicasThatHear(observation, name).length > 0 ? HEARD_STALL_MS : STALL_MS;
  return verdict.kind === 'may' && !verdict.drain && stalledMs >= stallTimeoutMs;
}

const describeStall = ({ name, stalledMs }: MemberObservation): string =>
  `commits on ${name} have been stalled for ${Math.round(stalledMs)} ms`;

/**
 * Advises the administrator to kill an old primary that does not respond. That primary may be stuck
 * in an unacknowledged CREATE USER or GRANT, whose lock blocks every login, including the
 * operator's.
 */
function remedyForHungPrimary(members: readonly MemberObservation[]): { remedy?: string } {
  const hung = members.find(({ contact, status }) => contact.kind === 'silent' && status?.source);
  if (hung === undefined) return {};
  return {
    remedy: `If mysqld still runs on ${hung.name} but completes no login, end it with kill -9 or delete its pod.`,
  };
}

const whyUnconnected = (member: ReachableMember): string =>
  isBlockedByProxy(member)
    ? `its sync proxy ${member.syncProxy?.problem}`
    : member.status.receiver.error.slice(0, 200);

/** Classifies the cluster when the primary accepts writes and there is no repair to start. */
function whenWorking(members: readonly MemberObservation[], primary: ReachableMember): Decision {
  const away = members.filter(({ contact }) => contact.kind !== 'answers').map(({ name }) => name);
  if (primary.stalledMs >= STALL_MS) {
    const reason = describeStall(primary);
    if (away.length === 0) return { kind: 'wait', situation: 'suspected', reason };
    return {
      kind: 'refuse',
      situation: 'stalled',
      reason: `${reason}, and too few replicas are reachable to acknowledge them`,
      remedy: `Start ${away.join(' or ')} again.`,
    };
  }
  if (isBlockedByDisk(primary)) {
    return {
      kind: 'refuse',
      situation: 'stalled',
      reason: `${blameDisk(primary)}, and too few replicas can take over`,
      remedy: `Check the disk of ${primary.name}, and start or repair the other members.`,
    };
  }
  const working = members.filter(({ work }) => work !== undefined);
  const unconnected = responding(members).filter(
    ({ status: { receiver } }) => receiver.state === 'connecting' && receiver.error !== '',
  );
  const trouble = [
    ...away.map((name) => `${name} is unreachable`),
    ...unconnected.map(
      (member) => `${member.name} cannot connect to ${primary.name}: ${whyUnconnected(member)}`,
    ),
    ...responding(members).flatMap(describeFallback),
    ...members.filter((one) => one !== primary && hasHungDisk(one)).map(describeHungDisk),
    ...working.map(({ name, work }) => `${name}: ${work}`),
  ];
  if (trouble.length > 0) {
    return {
      kind: 'nothing',
      situation: 'degraded',
      reason: trouble.join('; '),
      ...remedyForHungPrimary(members),
    };
  }
  return (
    reportWaitingWrites(primary) ?? {
      kind: 'nothing',
      situation: 'healthy',
      reason: `${primary.name} is the primary, and all replicas replicate from it`,
    }
  );
}

/**
 * Fails over when the primary refuses connections. The replicas need not confirm the failure,
 * because a refused connection shows that nothing listens on the primary's port.
 */
function whenCrashed(observation: ClusterObservation, from: string): Decision {
  const isHeard = replicasThatHear(observation, from).length > 0;
  const alsoLost = isHeard ? '' : ', and its replicas have lost their connections to it';
  return planFailover(observation, 'crashed', {
    from,
    reason: `${from} is down: it refuses connections${alsoLost}`,
  });
}

function whenSilent(
  observation: ClusterObservation,
  primary: MemberObservation,
  forMs: number,
): Decision {
  const { name: from, stalledMs } = primary;
  const hearing = replicasThatHear(observation, from);
  if (observation.leaving.includes(from) && hearing.length === 0) {
    return planFailover(observation, 'leaving', {
      from,
      reason: `${from} was deleted and no longer responds`,
    });
  }
  if (forMs < SILENCE_MS) {
    return {
      kind: 'wait',
      situation: 'suspected',
      reason: `${from} has not responded for ${Math.round(forMs)} ms`,
    };
  }
  if (hearing.length === 0) {
    const reason = `${from} has not responded to the operator or its replicas for ${Math.round(forMs)} ms`;
    const busy = waitIfBusy(observation, primary, { forMs, timeoutMs: SILENCE_MS });
    return busy ?? planFailover(observation, 'silent', { from, reason });
  }
  if (isBlockedByDisk(primary))
    return planFailover(observation, 'stalled', { from, reason: blameDisk(primary) });
  const busy = waitIfStalledByLoad(observation, primary);
  if (busy !== undefined) return busy;
  if (stalledMs < HEARD_STALL_MS) {
    return unreachableFromHere(
      from,
      `no response, but it is still replicating to ${hearing.join(' and ')}`,
    );
  }
  const reason =
    `${from} accepts connections, but has not completed a query for ${Math.round(stalledMs)} ms,` +
    ' and sends no transactions to its replicas: its disk is stalled';
  return planFailover(observation, 'stalled', { from, reason });
}

const unreachableFromHere = (name: string, problem: string): Decision => ({
  kind: 'nothing',
  situation: 'unreachable-from-here',
  reason: `only the operator cannot reach ${name}: ${problem}`,
});

function replicasThatHear({ members }: ClusterObservation, name: string): readonly string[] {
  const primary = members.find((member) => member.name === name);
  if (primary === undefined) return [];
  return responding(members)
    .filter((member) => hears(member, primary))
    .map((one) => one.name);
}
