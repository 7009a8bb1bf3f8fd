import { contains } from '../../../common/gtid/set.ts';
import { acknowledgments, quorum } from '../../../common/mysql/members.ts';
import type { Decision, Repair } from '../decision.ts';
import { highestPromise } from '../epoch.ts';
import {
  responding,
  everything,
  isLastCopy,
  type ReachableMember,
  type MemberObservation,
} from '../observation.ts';
import { counts } from '../quorum.ts';
import { isOpen } from '../roles.ts';
import { mustBeCopied } from './unlogged.ts';

/**
 * Plans the recovery when only the primary has data. The primary's commits then hang, because no
 * replica can acknowledge them, and a CLONE cannot finish while a commit hangs. So the primary
 * stops accepting writes, and one member is re-seeded. After that, an ordinary failover is possible
 * again.
 * @returns undefined when enough other members have data
 */
export function planCopy(
  members: readonly MemberObservation[],
  primary: ReachableMember,
): Decision | undefined {
  const others = members.filter(({ name }) => name !== primary.name);
  const isAlone = isLastCopy(primary) ? !canFailOver(members) : hasNoAcknowledger(primary, others);
  if (!isAlone) return undefined;
  const names = others.map(({ name }) => name).join(' or ');
  const reason =
    `only ${primary.name} has data, so no write can be acknowledged: writes wait ` +
    `until ${names} is re-seeded`;
  const repairs = nextStep(primary, others);
  if (repairs.length === 0) return { kind: 'wait', situation: 'last-copy', reason };
  return { kind: 'repair', situation: 'last-copy', repairs, reason };
}

const canFailOver = (members: readonly MemberObservation[]): boolean =>
  responding(members).filter(counts).length >= quorum(members.length);

/**
 * Whether the primary is writable, but both other members need a re-seed before they can
 * acknowledge commits. False if another member is unreachable, since that member may have usable
 * data. Also false if a failover has begun, that is, if another member has recorded a higher epoch
 * (promotion number) than the primary's.
 */
function hasNoAcknowledger(
  primary: ReachableMember,
  others: readonly MemberObservation[],
): boolean {
  const reachable = responding(others);
  if (!isOpen(primary) || reachable.length < others.length) return false;
  if (highestPromise(others) > (primary.status.row?.epoch ?? 0)) return false;
  return (
    reachable.filter((member) => !needsCopy(member, primary)).length <
    acknowledgments(others.length + 1)
  );
}

/** Whether the member must be re-seeded before it can replicate from this primary. */
const needsCopy = (member: ReachableMember, primary: ReachableMember): boolean =>
  member.status.isGivenUp ||
  !contains(everything(member), primary.status.purged) ||
  (everything(member).size === 0 && mustBeCopied(member.status, primary.status));

/**
 * Plans the next recovery step when only the primary has data. First, the primary stops accepting
 * writes. Then a second member, preferably an empty one, is re-seeded (cloned) and starts
 * replicating. The third member can be re-seeded after writes have resumed.
 */
function nextStep(
  primary: ReachableMember,
  others: readonly MemberObservation[],
): readonly Repair[] {
  if (primary.work !== undefined) return [];
  const { superReadOnly, source, offline } = primary.status;
  if (!isLastCopy(primary) || !superReadOnly || source || offline) {
    return [{ member: primary.name, action: 'stop writes', reason: 'no other member has data' }];
  }
  if (others.some(({ work }) => work !== undefined)) return [];
  const reachable = responding(others);
  const copied = reachable.find((member) => !needsCopy(member, primary));
  if (copied !== undefined) {
    return [
      {
        member: copied.name,
        action: 'rejoin',
        reason: `it is re-seeded and must now replicate from ${primary.name}`,
      },
    ];
  }
  const next = reachable.find(({ status }) => status.executed.size === 0) ?? reachable[0];
  return next === undefined
    ? []
    : [
        {
          member: next.name,
          action: 'rejoin',
          reason: `it must be re-seeded from ${primary.name}`,
        },
      ];
}
