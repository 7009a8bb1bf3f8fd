import { contains, type GtidSet } from '../../../common/gtid/set.ts';
import { acknowledgments } from '../../../common/mysql/members.ts';
import { highestRow } from '../epoch.ts';
import { isSameSeries, seriesName } from '../failover/series.ts';
import {
  responding,
  everything,
  isLastCopy,
  type ReachableMember,
  type MemberObservation,
} from '../observation.ts';
import { counts } from '../quorum.ts';
import { isOpen } from '../roles.ts';
import { hasHungCommits } from './compare.ts';

/** The input of {@link whyNotWipe}. */
export interface WipeInput {
  /** From `act/repair/durable-copies.ts`, which syncs the relay logs that serve as copies. */
  readonly members: readonly MemberObservation[];
  /** The member whose data would be replaced. */
  readonly victim: string;
  readonly primary: string;
  /**
   * The primary's executed GTID set, read after the member to be wiped had stopped its receiver.
   */
  readonly primarySet: GtidSet;
}

/**
 * Checks that wiping a member (the victim) cannot lose the last copy of an acknowledged write. The
 * primary has every write that the victim acknowledged, but could fail at any time. So:
 * 1. The primary must have been promoted in the current epoch.
 * 2. The primary must have no pending commit that the victim may have acknowledged.
 * 3. Enough other replicas to acknowledge a commit must have all the primary's transactions.
 *
 * Rule 2 covers commits that are not yet visible on any other member. The victim can acknowledge
 * more commits until its receiver thread stops, so rule 2 is checked again after that.
 *
 * If the victim counts toward the failover quorum, the replicas of rule 3 must count too, because
 * they take its place in elections. Otherwise those replicas only have to keep their data. A member
 * with a broken applier never counts, so two such members can be re-seeded one after the other.
 *
 * An empty victim is exempt from rules 2 and 3, because it has no write to lose. Every victim needs
 * a CLONE donor of the same MySQL series.
 * @returns why the data may not be replaced yet; undefined if it may
 */
export const whyNotWipe = (input: WipeInput): string | undefined =>
  whyLastCopy(input) ?? whyNoDonor(input);

function whyLastCopy({ members, victim, primary, primarySet }: WipeInput): string | undefined {
  const reachable = responding(members);
  const current = reachable.find(({ name }) => name === primary);
  if (
    current === undefined ||
    !isPromoted(current) ||
    highestRow(members)?.serverUuid !== current.status.serverUuid
  ) {
    return `${primary} is not the promoted primary of the current epoch`;
  }
  const own = reachable.find(({ name }) => name === victim)?.status;
  const data = everything({ status: own });
  if (own !== undefined && data.size === 0) return undefined;
  if (isLastCopy(current) && areAllGivenUp(members, primary)) return undefined;
  if (
    own !== undefined &&
    own.receiver.state !== 'on' &&
    hasHungCommits(data, primarySet, current.status.serverUuid)
  ) {
    return `${victim} may have acknowledged a commit that is still pending on ${primary}`;
  }
  const others = reachable.filter(({ name }) => name !== victim && name !== primary);
  const isRelied = own === undefined || own.promise?.own === true;
  const isCopy = isRelied ? counts : keepsItsData;
  const copies = others.filter(
    (member) => isCopy(member) && contains(everything(member), primarySet),
  );
  const needed = acknowledgments(members.length);
  if (copies.length >= needed) return undefined;
  return (
    `${needed} of the other replicas must have all transactions of ${primary}, but ` +
    describeOthers(others, primarySet)
  );
}

function whyNoDonor({ members, victim }: WipeInput): string | undefined {
  const own = members.find(({ name }) => name === victim);
  const peers = responding(members).filter(({ name }) => name !== victim);
  if (own === undefined || peers.some((peer) => isSameSeries(peer, own))) return undefined;
  return (
    `no other reachable member runs ${seriesName(own)}, and CLONE does not cross series. ` +
    'Finish the upgrade with npx holdfast upgrade-mysql, or undo it with --rollback'
  );
}

/**
 * Whether a member may discard its relay log and fetch those transactions again from the primary.
 * Changing the replication source while the applier is stopped discards the relay log. That is safe
 * only if the primary, and enough other replicas to acknowledge a commit, have all the member's
 * transactions.
 */
export function mayDiscardRelayLog({ members, victim, primary, primarySet }: WipeInput): boolean {
  const reachable = responding(members);
  const [own, source] = [victim, primary].map((name) => reachable.find((one) => one.name === name));
  if (own === undefined || source === undefined || !isOpen(source)) return false;
  const data = everything(own);
  const copies = reachable.filter(
    (member) =>
      member !== own &&
      member !== source &&
      keepsItsData(member) &&
      contains(everything(member), data),
  );
  return (
    contains(primarySet, data) &&
    contains(own.status.executed, source.status.purged) &&
    copies.length >= acknowledgments(members.length)
  );
}

/**
 * Whether every replica is empty or marked for a re-seed. Normally, a replica is re-seeded only
 * while another replica has the data. If no replica has usable data, that rule is waived, because
 * it would block all re-seeds forever.
 */
const areAllGivenUp = (members: readonly MemberObservation[], primary: string): boolean =>
  responding(members).filter(
    (member) =>
      member.name !== primary && (member.status.isGivenUp || everything(member).size === 0),
  ).length ===
  members.length - 1;

const keepsItsData = ({ status }: ReachableMember): boolean =>
  !status.isGivenUp && status.unsafe.length === 0;

/**
 * Whether the member is a primary: it either accepts writes, or has suspended writes only because
 * no other member has data.
 */
const isPromoted = (member: ReachableMember): boolean => isOpen(member) || isLastCopy(member);

function describeOthers(others: readonly ReachableMember[], primarySet: GtidSet): string {
  if (others.length === 0) return 'none is reachable';
  return others
    .map((member) =>
      contains(everything(member), primarySet)
        ? `${member.name} does not count toward the quorum yet`
        : `${member.name} is lagging`,
    )
    .join(', ');
}
