import { count, subtract } from '../../common/gtid/set.ts';
import { backlogOf, SMALL_BACKLOG } from './backlog.ts';
import type { Decision } from './decision.ts';
import { responding, type ReachableMember, type ClusterObservation } from './observation.ts';
import { planFailover } from './plan-failover.ts';
import { counts } from './quorum.ts';
import { whyRejoin } from './repair.ts';
import { hears } from './roles.ts';
import { whyNotSwitchTo } from './series.ts';

/** When a switchover begins, the next primary may lack so many transactions at most. */
const MAY_LACK = 500;
/** It may not have been applying one transaction for longer than this, ms. */
const MAY_APPLY_MS = 1000;

/**
 * Another member should take over from a primary that works: a person asked for it, or the
 * primary is about to be stopped.
 * @returns undefined when neither is so
 */
export function planSwitchover(
  observation: ClusterObservation,
  primary: ReachableMember,
): Decision | undefined {
  const { switchover, leaving } = observation;
  const { name } = primary;
  if (switchover !== undefined && switchover.to !== name) {
    const { to } = switchover;
    return handOver(observation, primary, {
      situation: 'switchover',
      to,
      reason: `an administrator requested a switchover to ${to ?? 'another member'}`,
    });
  }
  if (!leaving.includes(name)) return undefined;
  return handOver(observation, primary, {
    situation: 'leaving',
    to: undefined,
    reason: `${name} is about to be stopped`,
  });
}

const unmarkedFirst = (a: ReachableMember, b: ReachableMember): number =>
  Number(a.status.mark.state !== 'none') - Number(b.status.mark.state !== 'none');

interface Wish {
  readonly situation: 'switchover' | 'leaving';
  readonly to: string | undefined;
  readonly reason: string;
}

/**
 * Hands over to a replica that stays and has nearly everything, since writes wait while it gets
 * the rest. In a rollout, one that was already renewed comes first.
 */
function handOver(
  observation: ClusterObservation,
  primary: ReachableMember,
  { situation, to, reason }: Wish,
): Decision {
  const { leaving, outdated } = observation;
  const { name: from, status } = primary;
  const isReady = (member: ReachableMember): boolean => {
    const { name, work } = member;
    const isWanted = to === undefined ? name !== from : name === to;
    const missing = count(subtract(status.executed, member.status.executed));
    return (
      isWanted &&
      !leaving.includes(name) &&
      work === undefined &&
      missing <= MAY_LACK &&
      (missing === 0 || (member.status.applier.applyingMs ?? 0) <= MAY_APPLY_MS) &&
      hears(member, primary) &&
      whyRejoin(member, primary) === undefined
    );
  };
  const ready = candidates(observation, primary, situation)
    .filter(isReady)
    .toSorted(unmarkedFirst)
    .map(({ name }) => name);
  if (ready.length === 0) {
    const waiting =
      `waiting until ${to ?? 'a replica'} is not shutting down, replicates from ${from}, ` +
      'lacks at most ' +
      `${MAY_LACK} transactions and is not applying a large one`;
    return { kind: 'wait', situation, reason: `${reason}; ${waiting}` };
  }
  const prefer = to ?? ready.find((name) => !outdated.includes(name)) ?? ready[0];
  const late = lateFollowers(observation, primary, prefer);
  if (late.length > 0) {
    const waiting =
      `waiting until ${late.join(' or ')} has caught up and can acknowledge the commits of ` +
      `${prefer}`;
    return { kind: 'wait', situation, reason: `${reason}; ${waiting}` };
  }
  return planFailover(observation, situation, { from, isOpen: true, drain: true, prefer, reason });
}

/** The members whose MySQL series allows it. A primary that must go takes any, if there is none. */
function candidates(
  { members, leaving }: ClusterObservation,
  primary: ReachableMember,
  situation: Wish['situation'],
): readonly ReachableMember[] {
  const staying = responding(members).filter(
    ({ name }) => name !== primary.name && !leaving.includes(name),
  );
  const suitable = staying.filter((one) => whyNotSwitchTo(one, primary, members) === undefined);
  return suitable.length === 0 && situation === 'leaving' ? staying : suitable;
}

/**
 * The remaining replicas, if none of them could acknowledge for the next primary at once. An old
 * primary that stays can do that itself, so then only a replica that is catching up is waited for.
 */
function lateFollowers(
  { members, leaving }: ClusterObservation,
  primary: ReachableMember,
  next: string | undefined,
): readonly string[] {
  const remaining = members.filter(
    ({ name }) => name !== primary.name && name !== next && !leaving.includes(name),
  );
  // A switchover would interrupt the repair that transfers its backlog.
  const mayLack = ({ work }: ReachableMember): number =>
    work === undefined ? MAY_LACK : SMALL_BACKLOG;
  const isClose = (member: ReachableMember): boolean =>
    hears(member, primary) &&
    member.status.acknowledges &&
    backlogOf(member.status, primary.status) <= mayLack(member);
  if (responding(remaining).some(isClose)) return [];
  const awaited = leaving.includes(primary.name)
    ? remaining
    : responding(remaining).filter((member) => counts(member) && hears(member, primary));
  return awaited.map(({ name }) => name);
}
