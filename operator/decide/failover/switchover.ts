import { contains, count, EMPTY_GTID_SET, subtract } from '../../../common/gtid/set.ts';
import { acknowledgments } from '../../../common/mysql/members.ts';
import type { Decision } from '../decision.ts';
import { responding, type ReachableMember, type ClusterObservation } from '../observation.ts';
import { counts, mayFence } from '../quorum.ts';
import { backlogOf } from '../repair/backlog.ts';
import { whyIncomparable } from '../repair/comparable.ts';
import { whyRejoin } from '../repair/repair.ts';
import { hears } from '../roles.ts';
import { describeFileErrors, hasBadDisk, hasFileErrors, isFailing } from './disk.ts';
import { planFailover } from './plan-failover.ts';
import { whyNotSwitchTo } from './series.ts';
import { describeWriters, LEAVING_WAIT_MS } from './writers.ts';

/** A switchover begins only when the future primary lags by at most this many transactions. */
const MAY_LACK = 500;
/**
 * A switchover waits if the future primary has been applying one transaction for longer than this,
 * ms.
 */
const MAY_APPLY_MS = 1000;

/**
 * Plans the replacement of a working primary, if an administrator requested it, or the primary is
 * about to be stopped or cannot create files.
 * @returns undefined when no switchover is needed
 */
export function planSwitchover(
  observation: ClusterObservation,
  primary: ReachableMember,
): Decision | undefined {
  const { switchover, leaving } = observation;
  const { name } = primary;
  if (switchover !== undefined && switchover.to !== name) {
    const { to, site } = switchover;
    const target = site === undefined ? (to ?? 'another member') : 'the other site';
    const reason = `an administrator requested a switchover to ${target}`;
    const plan = handOver(observation, primary, { situation: 'switchover', to, reason });
    return plan.kind === 'failover' && site !== undefined ? { ...plan, site } : plan;
  }
  if (leaving.includes(name)) {
    const reason = `${name} is about to be stopped`;
    return handOver(observation, primary, { situation: 'leaving', to: undefined, reason });
  }
  if (!isFailing(observation.members, primary)) return undefined;
  const reason = describeFileErrors(primary);
  return handOver(observation, primary, { situation: 'failing', to: undefined, reason });
}

/**
 * Prefers members that are known to have the primary's rows, then those that are already updated,
 * then those without unlogged data, then warm ones.
 */
function bestOf(
  members: readonly ReachableMember[],
  { outdated, cold = [], unverified = [] }: ClusterObservation,
): readonly ReachableMember[] {
  const rank = ({ name, status }: ReachableMember): number =>
    (unverified.includes(name) ? 8 : 0) +
    (outdated.includes(name) ? 4 : 0) +
    (status.mark.state === 'none' ? 0 : 2) +
    (cold.includes(name) ? 1 : 0);
  const best = Math.min(...members.map(rank));
  return members.filter((member) => rank(member) === best);
}

interface SwitchoverRequest {
  readonly situation: 'switchover' | 'leaving' | 'failing';
  readonly to: string | undefined;
  readonly reason: string;
}

/**
 * Plans a switchover to a replica that is not terminating. The replica must have nearly caught up,
 * because writes wait while it applies its remaining transactions. During a rollout, prefers a
 * replica that is already updated.
 */
function handOver(
  observation: ClusterObservation,
  primary: ReachableMember,
  { situation, to, reason }: SwitchoverRequest,
): Decision {
  const { leaving, writers } = observation;
  const { name: from, status } = primary;
  const obstacle = whyAwaitDisks(observation, to) ?? whyAwaitWriters(observation, from);
  if (obstacle !== undefined) return { kind: 'wait', situation, reason: `${reason}; ${obstacle}` };
  // Overlapping batch jobs keep advancing `committed`, so a lagging replica might never have it.
  const committed = isOverdue(observation, from) ? undefined : writers?.committed;
  const isReady = (member: ReachableMember): boolean => {
    const { name, work } = member;
    const isWanted = to === undefined ? name !== from : name === to;
    const missing = count(subtract(status.executed, member.status.executed));
    return (
      isWanted &&
      !leaving.includes(name) &&
      work === undefined &&
      !hasBadDisk(member) &&
      missing <= MAY_LACK &&
      (missing === 0 || (member.status.applier.applyingMs ?? 0) <= MAY_APPLY_MS) &&
      hears(member, primary) &&
      whyRejoin(member, primary) === undefined &&
      !awaitsComparison(observation, member, primary)
    );
  };
  // The best replicas are chosen first. Otherwise a worse one would win by applying `committed` a
  // moment sooner.
  const prefer = bestOf(
    candidates(observation, primary, situation).filter(isReady),
    observation,
  ).find((member) => contains(member.status.executed, committed ?? EMPTY_GTID_SET))?.name;
  if (prefer === undefined) {
    const waiting =
      `waiting until ${to ?? 'a replica'} is not shutting down, replicates from ${from}, ` +
      'has no comparison pending, lacks at most ' +
      `${MAY_LACK} transactions and is not applying a large one`;
    return { kind: 'wait', situation, reason: `${reason}; ${waiting}` };
  }
  const late = lateFollowers(observation, primary, prefer);
  if (late.length > 0) {
    const waiting =
      `waiting until ${late.join(' or ')} has caught up and can acknowledge the commits of ` +
      prefer;
    return { kind: 'wait', situation, reason: `${reason}; ${waiting}` };
  }
  const why = { from, isOpen: true, drain: true, prefer, reason };
  const plan = planFailover(observation, situation, why);
  const mayInterrupt =
    situation === 'failing' || leaving.includes(from) || isForced(observation, from);
  return plan.kind === 'failover' && mayInterrupt ? { ...plan, mayInterrupt } : plan;
}

/** A new primary and the replica that acknowledges its commits both have to create files. */
function whyAwaitDisks(
  { members }: ClusterObservation,
  to: string | undefined,
): string | undefined {
  const reachable = responding(members);
  const bad = reachable.filter(hasFileErrors);
  const areTooFew = reachable.length - bad.length <= acknowledgments(members.length);
  const obstacles = bad.filter(({ name }) => areTooFew || name === to);
  if (obstacles.length === 0) return undefined;
  return `waiting, because ${obstacles.map(describeFileErrors).join(', and ')}`;
}

/**
 * Whether the other members can take over while the primary rolls back. Otherwise the primary is
 * needed for the quorum and for acknowledgments, and writes would wait for the whole rollback.
 */
export function isDispensable(members: ClusterObservation['members'], primary: string): boolean {
  const verdict = mayFence(members, primary);
  return verdict.kind === 'may' && !verdict.drain;
}

/**
 * Only a switchover that an administrator has requested, and not forced, waits for a comparison. It
 * does not wait for DDL after the request, or an application that keeps altering tables would block it.
 */
const awaitsComparison = (
  { switchover, leaving, unverified = [] }: ClusterObservation,
  member: ReachableMember,
  primary: ReachableMember,
): boolean =>
  switchover?.awaited?.includes(member.name) === true &&
  switchover.force !== true &&
  !leaving.includes(primary.name) &&
  unverified.includes(member.name) &&
  whyIncomparable(member, primary) === undefined;

const isForced = ({ switchover, members }: ClusterObservation, primary: string): boolean =>
  switchover?.force === true && isDispensable(members, primary);

/** Whether a primary that is about to be stopped can no longer wait for its writers. */
const isOverdue = ({ writers, leaving }: ClusterObservation, primary: string): boolean =>
  leaving.includes(primary) && (writers?.waitedMs ?? 0) >= LEAVING_WAIT_MS;

/** Why a planned change must wait for the primary's writers; undefined if it need not. */
export function whyAwaitWriters(
  observation: ClusterObservation,
  primary: string,
): string | undefined {
  const { writers } = observation;
  if (writers === undefined || isOverdue(observation, primary)) return undefined;
  const { long } = writers;
  if (long === undefined) return `checking ${primary} for long writers`;
  // KILL cannot interrupt a commit, and the successor would have to apply it during the pause.
  const awaited = isForced(observation, primary)
    ? long.filter(({ activity }) => activity === 'committing')
    : long;
  if (awaited.length === 0) return undefined;
  return `waiting for a long writer on ${primary}: ${describeWriters(awaited)}`;
}

/**
 * Returns the replicas that may become the primary. A replica must run the primary's MySQL release
 * series, or a newer series that a second member also runs. If no replica qualifies and the primary
 * is about to be stopped, any series is accepted.
 */
function candidates(
  { members, leaving }: ClusterObservation,
  primary: ReachableMember,
  situation: SwitchoverRequest['situation'],
): readonly ReachableMember[] {
  const staying = responding(members).filter(
    ({ name }) => name !== primary.name && !leaving.includes(name),
  );
  const suitable = staying.filter((one) => whyNotSwitchTo(one, primary, members) === undefined);
  return suitable.length === 0 && situation === 'leaving' ? staying : suitable;
}

/**
 * Returns the replicas that a switchover must wait for, because the next primary needs a replica to
 * acknowledge its commits.
 * - If a replica other than `next` can already acknowledge commits, returns none.
 * - If the old primary is about to stop, returns all other replicas that will keep running.
 * - Otherwise the old primary can acknowledge commits too, so returns only replicas that are
 * already catching up.
 */
function lateFollowers(
  { members, leaving }: ClusterObservation,
  primary: ReachableMember,
  next: string | undefined,
): readonly string[] {
  const remaining = members.filter(
    ({ name }) => name !== primary.name && name !== next && !leaving.includes(name),
  );
  const isClose = (member: ReachableMember): boolean =>
    hears(member, primary) &&
    member.status.acknowledges &&
    !hasFileErrors(member) &&
    backlogOf(member.status, primary.status) <= MAY_LACK;
  if (responding(remaining).some(isClose)) return [];
  const awaited = leaving.includes(primary.name)
    ? remaining
    : responding(remaining).filter(
        (member) => counts(member) && hears(member, primary) && !hasBadDisk(member),
      );
  return awaited.map(({ name }) => name);
}
