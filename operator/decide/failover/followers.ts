import { contains } from '../../../common/gtid/set.ts';
import type { Endpoint } from '../../../common/mysql/members.ts';
import { FENCED_HOST } from '../../../common/names.ts';
import {
  everything,
  hasAppliedAll,
  type ReachableMember,
  type MemberStatus,
} from '../observation.ts';
import { counts } from '../quorum.ts';
import { needsDemotion } from '../roles.ts';
import { isOlder } from './series.ts';

/**
 * Whether the member can change its replication source without losing unapplied transactions. MySQL
 * deletes the relay log if the source changes while the applier is stopped. So either the whole
 * relay log must be applied, or the applier must keep running. A newly started applier may stop
 * again at its next transaction. A running applier is therefore trusted only if the source is
 * FENCED_HOST, which fencing sets only when changing the source is safe.
 */
export const mayChangeSource = (status: MemberStatus): boolean =>
  hasAppliedAll(status) || (status.applier.running && status.receiver.host === FENCED_HOST);

/**
 * Whether the member can start replicating from the given endpoint without losing unapplied
 * transactions in its relay log.
 */
export const keepsRelayLog = (status: MemberStatus, { host, port }: Endpoint): boolean =>
  mayChangeSource(status) || (status.receiver.host === host && status.receiver.port === port);

interface Choice {
  /** The member that will be promoted. */
  readonly primary: ReachableMember;
  /** The number of replicas that must acknowledge the new primary's first commit. */
  readonly needed: number;
  /** All responding members, fenced or not. */
  readonly known: readonly ReachableMember[];
}

/**
 * Chooses the members that replicate from the new primary immediately. Enough members are needed to
 * acknowledge the primary's first commit. In order of preference:
 * 1. Members that have no errant transactions and need no purged binary logs.
 * 2. Members with errant transactions, which stay closed to clients. They still store acknowledged
 * transactions in their relay logs, and cannot be repaired until there is a primary.
 * 3. Members that cannot apply their relay log and must discard it. Enough other members must have
 * the discarded transactions.
 *
 * Members of an older MySQL series are used only if there are too few others.
 */
export function followersOf(
  members: readonly ReachableMember[],
  choice: Choice,
): readonly ReachableMember[] {
  const all = ableFollowers(members, choice);
  const supported = all.filter((member) => !isOlder(member, choice.primary));
  return supported.length >= choice.needed ? supported : all;
}

function ableFollowers(
  members: readonly ReachableMember[],
  choice: Choice,
): readonly ReachableMember[] {
  const { primary, needed } = choice;
  const { executed, purged } = primary.status;
  const others = members.filter(({ name }) => name !== primary.name);
  const able = others.filter(
    (member) =>
      keepsRelayLog(member.status, primary.address) && contains(everything(member), purged),
  );
  const equal = able.filter((member) => contains(executed, everything(member)));
  if (equal.length >= needed) return equal;
  const counting = able.filter((member) => counts(member));
  if (counting.length >= needed) return counting;
  const replaceable = others.filter(
    (member) =>
      !able.includes(member) &&
      contains(member.status.executed, purged) &&
      !needsDemotion(member.status) &&
      othersHaveAllOf(member, choice),
  );
  return [...counting, ...replaceable];
}

/** Whether the new primary and enough other members have all of this member's transactions. */
function othersHaveAllOf(member: ReachableMember, { primary, needed, known }: Choice): boolean {
  const own = everything(member);
  const others = known.filter(
    ({ name, status }) =>
      name !== member.name && name !== primary.name && contains(status.executed, own),
  );
  return contains(primary.status.executed, own) && others.length >= needed;
}
