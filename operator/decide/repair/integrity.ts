import type { Decision, Repair } from '../decision.ts';
import { planFailover } from '../failover/plan-failover.ts';
import {
  responding,
  type ReachableMember,
  type ClusterObservation,
  type MemberObservation,
} from '../observation.ts';
import { isOpen } from '../roles.ts';
import { declaredOnly, markFor, mustBeCopied } from './unlogged.ts';

/**
 * Plans a repair if a member's GTID set no longer matches its data. This repair comes before other
 * decisions, because those rely on the GTID sets.
 * @returns undefined when all GTID sets can be trusted
 */
export function planGtidRepair(
  observation: ClusterObservation,
  primary: ReachableMember,
): Decision | undefined {
  if (primary.status.isGivenUp) return replacePrimary(observation, primary);
  if (hasGap(primary)) return repairing([giveUp(primary)]);
  const replicas = responding(observation.members).filter(({ name }) => name !== primary.name);
  const repairs = replicas.flatMap((member): readonly Repair[] => {
    if (member.work !== undefined && !member.work.startsWith('declare GTIDs')) return [];
    if (declaredOnly(member.status, primary.status).size === 0) return [];
    const reason = `gtid_purged was set manually on ${primary.name}`;
    return [{ member: member.name, action: 'declare GTIDs', reason }];
  });
  return repairs.length === 0 ? undefined : repairing(repairs);
}

const hasGap = ({ status }: ReachableMember): boolean =>
  status.gap !== undefined && !status.isGivenUp;

const giveUp = ({ name, status }: ReachableMember): Repair => ({
  member: name,
  action: 'give up',
  reason: status.gap ?? '',
});

/** Builds the decision to run the given repairs. */
export const repairing = (repairs: readonly Repair[]): Decision => ({
  kind: 'repair',
  situation: 'degraded',
  repairs,
  reason: repairs.map(({ member, reason }) => `${member}: ${reason}`).join('; '),
});

/**
 * Replaces a primary that has lost its GTID history. Such a primary would reuse old GTIDs for new
 * transactions, which the replicas would skip as already applied.
 */
function replacePrimary(observation: ClusterObservation, primary: ReachableMember): Decision {
  const { name: from } = primary;
  const reason = `the GTID history of ${from} is lost, as after RESET BINARY LOGS AND GTIDS`;
  const plan = planFailover(observation, 'no-primary', { from, isOpen: isOpen(primary), reason });
  if (plan.kind !== 'refuse') return plan;
  return {
    ...plan,
    remedy:
      'Start the unreachable members, even if they are empty. If no failover follows, ' +
      `continue with the data of ${from}: npx holdfast data keep ${from}.`,
  };
}

/**
 * Extends `repairs` for members whose data does not match their binary logs or GTID set. For such a
 * member, the first step is to store a marker of the mismatch on the member. The member's other
 * repairs wait, because they could erase the signs of the mismatch.
 */
export function withIntegrityRepairs(
  repairs: readonly Repair[],
  members: readonly MemberObservation[],
  primary: ReachableMember,
): readonly Repair[] {
  const first = responding(members)
    .filter(({ work }) => work === undefined)
    .flatMap(recording);
  const rest = repairs.filter(({ member }) => first.every((one) => one.member !== member));
  return first.length + rest.length > 0 ? [...first, ...rest] : decisionRepairs(members, primary);
}

function recording(member: ReachableMember): readonly Repair[] {
  if (hasGap(member)) return [giveUp(member)];
  const mark = markFor(member.status, member.inspection);
  return mark === undefined ? [] : [{ member: member.name, action: 'hold', reason: mark.cause }];
}

/**
 * Plans the next step of `holdfast data keep` or `holdfast data discard`, or the repair of a replica
 * that differs. Members are re-seeded one at a time, so that the other replica can acknowledge commits meanwhile.
 */
function decisionRepairs(
  members: readonly MemberObservation[],
  primary: ReachableMember,
): readonly Repair[] {
  const reachable = responding(members);
  if (reachable.length < members.length || reachable.some(({ work }) => work !== undefined))
    return [];
  const next = reachable.find(
    ({ name, status }) => name !== primary.name && mustBeCopied(status, primary.status),
  );
  if (next !== undefined) {
    return [
      { member: next.name, action: 'rejoin', reason: `it must be re-seeded from ${primary.name}` },
    ];
  }
  const { generation } = primary.status.mark;
  if (reachable.some(({ status }) => status.mark.generation !== generation)) return [];
  return reachable
    .filter(({ status }) => status.mark.state === 'keep')
    .map(({ name }) => ({
      member: name,
      action: 'release hold',
      reason: 'holdfast data keep has copied the data to all members',
    }));
}
