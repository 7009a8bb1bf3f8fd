import { acknowledgments } from '../../../common/mysql/members.ts';
import type { Decision, Repair } from '../decision.ts';
import { isOlder, isSameSeries, seriesName } from '../failover/series.ts';
import {
  responding,
  type ReachableMember,
  type ClusterObservation,
  type MemberObservation,
} from '../observation.ts';
import { isClosed } from '../roles.ts';
import { whyRejoin } from './repair.ts';

/*
 * A member with an older MySQL series than the primary is detached: it serves no clients and does
 * not replicate until it is upgraded. As an exception, it does replicate while no other member can
 * acknowledge commits.
 */

const isDetached = (member: ReachableMember): boolean =>
  isClosed(member) && member.status.receiver.state === 'off';

/**
 * Whether enough replicas that are not on an older MySQL series than the primary can acknowledge
 * commits. Replicas in terminating pods do not count, and the result is false if the primary's own
 * pod is terminating.
 */
function hasOwnReplicas(
  { members, leaving }: ClusterObservation,
  primary: ReachableMember,
): boolean {
  const replicas = responding(members).filter(
    (member) =>
      member.name !== primary.name &&
      !isOlder(member, primary) &&
      !leaving.includes(member.name) &&
      member.status.receiver.state === 'on' &&
      whyRejoin(member, primary) === undefined,
  );
  return !leaving.includes(primary.name) && replicas.length >= acknowledgments(members.length);
}

/**
 * Changes the planned repairs so that members with an older MySQL series than the primary are
 * detached instead of rejoined, unless they are needed to acknowledge commits.
 */
export function withOlderDetached(
  repairs: readonly Repair[],
  observation: ClusterObservation,
  primary: ReachableMember,
): readonly Repair[] {
  const older = responding(observation.members).filter((member) => isOlder(member, primary));
  if (older.length === 0 || !hasOwnReplicas(observation, primary)) return repairs;
  const others = repairs.filter(
    ({ member, action }) =>
      action !== 'detach' && (action !== 'rejoin' || older.every(({ name }) => name !== member)),
  );
  const detaching = older
    .filter((member) => member.work === undefined && !isDetached(member))
    .filter(({ name }) => others.every(({ member }) => member !== name))
    .map((member): Repair => ({
      member: member.name,
      action: 'detach',
      reason: `it runs ${seriesName(member)}, and the primary ${seriesName(primary)}`,
    }));
  return [...others, ...detaching];
}

/** Adds a note about an unfinished MySQL upgrade to a decision about a working primary. */
export function withUpgradeNote(
  decision: Decision,
  members: readonly MemberObservation[],
  primary: ReachableMember,
): Decision {
  const different = responding(members).filter((member) => !isSameSeries(member, primary));
  const isWorking = decision.situation === 'healthy' || decision.situation === 'degraded';
  if (different.length === 0 || !isWorking) return decision;
  const older = different.filter((member) => isOlder(member, primary));
  const describe = (member: ReachableMember): string =>
    `${member.name} runs ${seriesName(member)}` +
    (older.includes(member) && isDetached(member) ? ' and does not replicate' : '');
  const note =
    `the MySQL upgrade is not finished: the primary runs ${seriesName(primary)}, ` +
    `${different.map(describe).join(', ')}. Continue it with npx holdfast upgrade-mysql`;
  if (older.length === 0) return { ...decision, reason: `${decision.reason}; ${note}` };
  const reason = decision.situation === 'healthy' ? note : `${decision.reason}; ${note}`;
  return { ...decision, situation: 'degraded', reason };
}
