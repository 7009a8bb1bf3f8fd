import { contains } from '../../common/gtid/set.ts';
import { acknowledgments, quorum } from '../../common/mysql/members.ts';
import { ACCEPT_LOSS } from './decision.ts';
import { highestRow } from './epoch.ts';
import {
  responding,
  everything,
  isLastCopy,
  type ReachableMember,
  type MemberObservation,
} from './observation.ts';
import { whyNoWitnesses, witnessesAmong } from './witness.ts';

/**
 * Whether a member counts toward a quorum, meaning that its acknowledgments are reliable. It must
 * have caught up since it was last empty (`promise.own`), and have settings that make acknowledged
 * commits durable.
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
 * Checks, before any member is fenced, that a quorum responds. Fencing fewer members would not
 * guarantee that the old primary gets no acknowledgments, and could only block a working primary.
 *
 * An old primary that still works is fenced only if too few other members count toward the quorum,
 * could win the election, or could replicate from the winner. It must then be drained first.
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
 * Whether enough members could replicate from the likely winner, given its purged binary logs. The
 * likely winner is the member with all transactions, or else one with the highest epoch row.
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
 * Checks whether a wiped member may replicate from this primary, and so acknowledge its commits.
 * The promise that it lost may have been for a later epoch whose primary is unreachable. In that
 * case this primary must get no acknowledgment. Any A + 1 other members include one from that later
 * quorum (A is the number of acknowledgments per commit), so that many must respond and know no
 * later epoch.
 *
 * A primary that is the last copy needs no confirmation: see {@link EpochPromise.isLastCopy}.
 * @returns why the member may not replicate yet; undefined if it may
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
