import { contains, type GtidSet } from '../../common/gtid/set.ts';
import { acknowledgments } from '../../common/mysql/members.ts';
import { hasHungCommits } from './compare.ts';
import { highestRow } from './epoch.ts';
import {
  responding,
  everything,
  isLastCopy,
  type ReachableMember,
  type MemberObservation,
} from './observation.ts';
import { counts } from './quorum.ts';
import { isOpen } from './roles.ts';
import { isSameSeries, seriesName } from './series.ts';

/** What {@link whyNotWipe} asks. */
export interface WipeInput {
  readonly members: readonly MemberObservation[];
  /** The member whose data would be replaced. */
  readonly victim: string;
  readonly primary: string;
  /** Executed by the primary, read after the victim's receiver had stopped. */
  readonly primarySet: GtidSet;
}

/**
 * Why a member's data may not be replaced yet: the last copy of an acknowledged write could be lost.
 * The primary has all that the victim acknowledged, but may die the next moment. So:
 * 1. The primary is promoted in the current epoch.
 * 2. No commit hangs on the primary that the victim may have acknowledged: no other member shows
 *    it yet. That is certain only once the victim's receiver has stopped, and is asked again then.
 * 3. A other members have all that the primary has. If the victim counts, they must count as well,
 *    since it is one of those that elect. If it does not, they need only keep what they have: two
 *    members that cannot apply, and so never count, can be replaced one after the other.
 *
 * An empty member is a copy of nothing. Any member needs a donor of its own MySQL series.
 * @returns the reason in words; undefined when the data may be replaced
 */
export const whyNotWipe = (request: WipeInput): string | undefined =>
  whyLastCopy(request) ?? whyNoDonor(request);

function whyLastCopy({ members, victim, primary, primarySet }: WipeInput): string | undefined {
  const there = responding(members);
  const current = there.find(({ name }) => name === primary);
  if (
    current === undefined ||
    !isPromoted(current) ||
    highestRow(members)?.serverUuid !== current.status.serverUuid
  ) {
    return `${primary} is not the promoted primary of the current epoch`;
  }
  const own = there.find(({ name }) => name === victim)?.status;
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
  const others = there.filter(({ name }) => name !== victim && name !== primary);
  const isRelied = own === undefined || own.promise?.own === true;
  const isCopy = isRelied ? counts : keepsItsData;
  const copies = others.filter((member) => isCopy(member) && contains(synced(member), primarySet));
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
 * Whether a member may discard its relay log and receive it again from the primary, as it must to
 * change its source while its applier is stopped. The primary and A others have to hold all of it.
 */
export function mayDiscardRelayLog({ members, victim, primary, primarySet }: WipeInput): boolean {
  const there = responding(members);
  const [own, source] = [victim, primary].map((name) => there.find((one) => one.name === name));
  if (own === undefined || source === undefined || !isOpen(source)) return false;
  const data = everything(own);
  const copies = there.filter(
    (member) =>
      member !== own && member !== source && keepsItsData(member) && contains(synced(member), data),
  );
  return (
    contains(primarySet, data) &&
    contains(own.status.executed, source.status.purged) &&
    copies.length >= acknowledgments(members.length)
  );
}

/** What a power cut would leave of its transactions. */
const synced = (member: ReachableMember): GtidSet =>
  member.status.acknowledges ? everything(member) : member.status.executed;

/** Then none would ever have a copy if each waited for another. */
const areAllGivenUp = (members: readonly MemberObservation[], primary: string): boolean =>
  responding(members).filter(
    (member) =>
      member.name !== primary && (member.status.isGivenUp || everything(member).size === 0),
  ).length ===
  members.length - 1;

const keepsItsData = ({ status }: ReachableMember): boolean =>
  !status.isGivenUp && status.unsafe.length === 0;

/** Whether it is open for writes, or takes none only until another member has a copy. */
const isPromoted = (member: ReachableMember): boolean => isOpen(member) || isLastCopy(member);

function describeOthers(others: readonly ReachableMember[], primarySet: GtidSet): string {
  if (others.length === 0) return 'none is reachable';
  return others
    .map((member) =>
      contains(synced(member), primarySet)
        ? `${member.name} does not count toward the quorum yet`
        : `${member.name} is lagging`,
    )
    .join(', ');
}
