import { contains } from '../../common/gtid/set.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { FENCED_HOST } from '../../common/names.ts';
import {
  everything,
  hasAppliedAll,
  type ReachableMember,
  type MemberStatus,
} from './observation.ts';
import { counts } from './quorum.ts';
import { needsDemotion } from './roles.ts';
import { isOlder } from './series.ts';

/**
 * Whether the member can get another source without losing what it received. MySQL deletes the
 * relay log when the source changes under a stopped applier, and an applier that was just started
 * may stop again at the next transaction. A fence changes the source only where that is safe.
 */
export const mayChangeSource = (status: MemberStatus): boolean =>
  hasAppliedAll(status) || (status.applier.running && status.receiver.host === FENCED_HOST);

/** Whether the member can follow that source without losing what it received. */
export const keepsRelayLog = (status: MemberStatus, { host, port }: Endpoint): boolean =>
  mayChangeSource(status) || (status.receiver.host === host && status.receiver.port === port);

interface Choice {
  /** The member that will be promoted. */
  readonly primary: ReachableMember;
  /** Followers that its epoch row needs. */
  readonly needed: number;
  /** All members that answer, fenced or not. */
  readonly known: readonly ReachableMember[];
}

/**
 * The members that follow the new primary at once. Best are those that have nothing
 * that it lacks, and that its binlogs can serve. If they are too few to acknowledge the
 * epoch row, more are taken:
 * 1. members with transactions of their own, closed for clients. What they receive is in their
 *    relay logs, and nobody can repair them before there is a primary.
 * 2. members that lose what they received and cannot apply, if enough others have it.
 *
 * Members of an older MySQL series are left out, unless the epoch row needs them.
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

/** Whether the new primary and enough others have all that the member has. */
function othersHaveAllOf(member: ReachableMember, { primary, needed, known }: Choice): boolean {
  const own = everything(member);
  const others = known.filter(
    ({ name, status }) =>
      name !== member.name && name !== primary.name && contains(status.executed, own),
  );
  return contains(primary.status.executed, own) && others.length >= needed;
}
