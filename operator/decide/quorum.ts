import { contains } from '../../common/gtid/set.ts';
import { acknowledgments, quorum } from '../../common/mysql/members.ts';
import { ACCEPT_LOSS } from './decision.ts';
import { highestRow } from './epoch.ts';
import { whyNoWitnesses, witnessesAmong } from './failover/witness.ts';
import {
  responding,
  everything,
  isLastCopy,
  type ReachableMember,
  type MemberObservation,
} from './observation.ts';

/**
 * Whether a member counts toward a quorum, because it can be trusted to still have every commit
 * that it acknowledged. A member that started empty must have caught up first, which `promise.own`
 * records. The member's settings must also make acknowledged commits durable.
 */
export const counts = ({ status }: ReachableMember): boolean =>
  status.promise?.own === true && status.unsafe.length === 0 && status.gap === undefined;

const canWin = ({ status }: ReachableMember): boolean =>
  status.applier.error === '' && !status.isMarkedErrant;

/** Whether a failover may begin. */
export type FenceVerdict =
  | { readonly kind: 'may'; readonly fence: readonly string[]; readonly drain: boolean }
  | { readonly kind: 'too-few'; readonly reason: string; readonly remedy: string };

/**
 * Checks that a quorum responds before a failover fences any member. Fencing fewer members would
 * not reliably cut the old primary off from acknowledgments, but could still block a working
 * primary.
 * If the old primary still works and the other members cannot take over alone, the old primary's
 * writes are stopped and it is fenced too. The others can take over alone if a quorum of them is
 * eligible for promotion, and enough of them can replicate from the new primary.
 * @param members all members of the cluster
 * @param openPrimary name of a primary that responds and accepts clients
 */
export function mayFence(
  members: readonly MemberObservation[],
  openPrimary: string | undefined,
): FenceVerdict {
  const needed = quorum(members.length);
  const reachable = responding(members);
  const doubt = whyNoWitnesses(reachable.filter(counts), needed);
  if (doubt !== undefined) return { kind: 'too-few', ...doubt };
  const others = reachable.filter(({ name }) => name !== openPrimary);
  const fence = others.map(({ name }) => name);
  const counting = witnessesAmong(others.filter(counts));
  const isPrimaryThere = reachable.some((member) => member.name === openPrimary && counts(member));
  const canTakeOver =
    counting.filter(canWin).length >= needed &&
    canFollow(counting, acknowledgments(members.length));
  if (counting.length >= needed && (canTakeOver || !isPrimaryThere)) {
    return { kind: 'may', fence, drain: false };
  }
  if (reachable.filter(counts).length >= needed) return { kind: 'may', fence, drain: true };
  return { kind: 'too-few', reason: describeTooFew(members, needed), remedy: remedyFor(members) };
}

/**
 * Whether at least `needed` members could replicate from the likely new primary. A member cannot
 * replicate if it lacks transactions that the new primary has purged from the binary log. The
 * likely new primary is a member that has all transactions or, if there is none, a member with the
 * highest epoch.
 */
function canFollow(members: readonly ReachableMember[], needed: number): boolean {
  const complete = members.filter((one) =>
    members.every((other) => contains(everything(one), everything(other))),
  );
  const top = highestRow(members)?.epoch;
  const candidates =
    complete.length > 0 ? complete : members.filter(({ status }) => status.row?.epoch === top);
  const followersOf = (one: ReachableMember): readonly ReachableMember[] =>
    members.filter((other) => other !== one && contains(everything(other), one.status.purged));
  return candidates.some((one) => followersOf(one).length >= needed);
}

/**
 * Checks whether a member that lost its data is allowed to replicate from `primary`, and so to
 * acknowledge commits.
 * Before the loss, the member might have helped to promote a newer primary that is now unreachable.
 * The member would not remember that, and could acknowledge the commits of a replaced primary. To
 * prevent that, A + 1 other members must respond and report no later epoch, where A is the number
 * of acknowledgments per commit. At least one of those members would have taken part in any later
 * promotion.
 * The check is skipped if only the primary has data: see {@link EpochPromise.isLastCopy}.
 * @returns why the member must not replicate yet; undefined if replication is allowed
 */
export function whyNotReceive(
  members: readonly MemberObservation[],
  { member, primary }: { readonly member: string; readonly primary: ReachableMember },
): string | undefined {
  if (isLastCopy(primary)) return undefined;
  const others = members.filter(({ name }) => name !== member);
  const epoch = primary.status.row?.epoch ?? 0;
  const later = others.find(
    ({ status }) => (status?.promise?.epoch ?? 0) > epoch || (status?.row?.epoch ?? 0) > epoch,
  );
  if (later !== undefined) return `${later.name} has recorded a later epoch than ${epoch}`;
  const needed = acknowledgments(members.length) + 1;
  const reachable = responding(others).map(({ name }) => name);
  if (reachable.length >= needed) return undefined;
  const away = others.filter(({ name }) => !reachable.includes(name)).map(({ name }) => name);
  return (
    `${member} has lost its data, so ${needed} other members must confirm that there is no` +
    ` later epoch, but the operator cannot reach ${away.join(' and ')}:` +
    ` start ${away.join(' or ')}, even if its data directory is empty`
  );
}

function describeTooFew(members: readonly MemberObservation[], needed: number): string {
  const good = responding(members)
    .filter(counts)
    .map(({ name }) => name);
  const bad = members.filter(({ name }) => !good.includes(name)).map(whyNot);
  const names = good.length === 0 ? 'none' : good.join(', ');
  return (
    `${needed} of ${members.length} members must be fenced for a failover, ` +
    `but only ${good.length} can be ` +
    `(${names}): ${bad.join('; ')}`
  );
}

function whyNot({ name, contact, status }: MemberObservation): string {
  if (contact.kind !== 'answers' || status === undefined) return `${name} is unreachable`;
  if (status.gap !== undefined) return `${name} does not count toward the quorum: ${status.gap}`;
  if (status.unsafe.length > 0) return `${name} has unsafe settings: ${status.unsafe.join(', ')}`;
  return (
    `${name} does not count toward the quorum: it is new or re-seeded, ` +
    'and has not caught up yet'
  );
}

function remedyFor(members: readonly MemberObservation[]): string {
  const away = members.filter(({ contact }) => contact.kind !== 'answers').map(({ name }) => name);
  if (away.length > 0) return `Start ${away.join(' or ')} with its existing data directory.`;
  const empty = responding(members).filter((member) => everything(member).size === 0);
  if (empty.length > 0) {
    const names = empty.map(({ name }) => name).join(' or ');
    return `Restore the data directory of ${names}. If it is permanently lost, run ${ACCEPT_LOSS}.`;
  }
  return 'Correct these settings, or start the last primary with its existing data directory.';
}
