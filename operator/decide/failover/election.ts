import {
  contains,
  count,
  abbreviateGtidSet,
  intersection,
  ofServer,
  subtract,
  union,
  type GtidSet,
} from '../../../common/gtid/set.ts';
import { ACCEPT_LOSS } from '../decision.ts';
import { everything, type ReachableMember } from '../observation.ts';
import { counts } from '../quorum.ts';
import { isApplying } from '../repair/backlog.ts';
import { differs } from '../repair/unlogged.ts';
import { hasBadDisk } from './disk.ts';
import { isSameSeries, type VersionedMember } from './series.ts';

type Members = readonly ReachableMember[];

/** The outcome of an election among fenced members. */
export type Election =
  | { readonly kind: 'elected'; readonly member: string; readonly reason: string }
  /** Retry the election when one of these members has applied more transactions. */
  | { readonly kind: 'wait'; readonly members: readonly string[]; readonly reason: string }
  | { readonly kind: 'refused'; readonly reason: string; readonly remedy: string };

/** Options for {@link chooseWinner}. */
export interface ElectionOptions {
  /** The member that wins a tie. */
  readonly prefer?: string | undefined;
  /** In a tie, a candidate with the same MySQL series as this member wins. */
  readonly model?: VersionedMember | undefined;
  /**
   * Members that have not finished applying any transaction for a long time. The election does not
   * wait for these members to apply their relay logs, unless no primary can be chosen otherwise. In
   * that case, it waits for the members that are still working on a transaction.
   */
  readonly stuck?: readonly string[];
  /** Members whose buffer pools are colder than another's. They lose a tie. */
  readonly cold?: readonly string[];
  /** Members on which a rebuilt table has not been compared yet. They lose a tie too. */
  readonly unverified?: readonly string[];
  /** The member to elect after an administrator has accepted data loss. */
  readonly accept?: string | undefined;
}

const leftToApply = ({ status }: ReachableMember): GtidSet =>
  subtract(status.received, status.executed);
const epochOf = ({ status }: ReachableMember): number => status.row?.epoch ?? 0;
const namesOf = (members: Members): readonly string[] => members.map(({ name }) => name);

/**
 * Whether a member is allowed to become the primary. A member marked as having errant transactions
 * is excluded, unless the last promotion recorded in its data (the epoch row) is its own. Such a
 * former primary has not mixed its transactions with those of a later primary.
 */
const isEligible = ({ status }: ReachableMember): boolean =>
  !status.isMarkedErrant || status.row?.serverUuid === status.serverUuid;

/**
 * Returns `member`, marked as errant if a comparison with the other members reveals errant
 * transactions that no operator has detected yet.
 * - If the primary of the member's epoch (`writer`) is among the fenced members, a transaction is
 * errant if `writer` neither has it nor created it.
 * - Otherwise, `member` is errant if it has the transactions of another member that is already
 * marked as errant.
 */
function withErrantFound(member: ReachableMember, fenced: Members): ReachableMember {
  const { status } = member;
  const uuid = status.row?.serverUuid ?? '';
  const notByWriter = (set: GtidSet): GtidSet => subtract(set, ofServer(set, uuid));
  const peers = fenced.filter((other) => other !== member && epochOf(other) === epochOf(member));
  const writer = peers.filter(counts).find((other) => other.status.serverUuid === uuid);
  const isErrant =
    writer === undefined
      ? peers.some(
          (other) =>
            !isEligible(other) && contains(status.executed, notByWriter(other.status.executed)),
        )
      : notByWriter(subtract(status.executed, everything(writer))).size > 0;
  return isErrant ? { ...member, status: { ...status, isMarkedErrant: true } } : member;
}

/**
 * Chooses the next primary among fenced members.
 * 1. A member that has applied every transaction of all members wins immediately.
 * 2. Otherwise all members first apply their relay logs, which may record a later promotion (an
 * epoch row).
 * 3. Among the members with the highest epoch, the one with all transactions wins.
 *
 * GTID sets alone are not enough when an old primary has errant transactions: requiring a superset
 * would never succeed, and choosing the largest set might elect that old primary.
 * @param members at least a quorum, each with its status as read after fencing
 */
export function chooseWinner(members: Members, options: ElectionOptions = {}): Election {
  const { stuck = [], accept } = options;
  if (accept !== undefined) return electAccepted(members, accept);
  const fenced = members.map((member) => withErrantFound(member, members));
  const voters = fenced.filter(counts);
  const complete = voters
    .filter(isEligible)
    .filter(({ status }) => fenced.every((other) => contains(status.executed, everything(other))));
  const applying = voters.filter((member) => count(leftToApply(member)) > 0);
  const waiting = applying.filter(
    ({ name, status }) => status.applier.error === '' && !stuck.includes(name),
  );
  // A member whose rows are known to differ does not win only by applying its relay log sooner.
  const isBetter = (member: ReachableMember): boolean =>
    isEligible(member) &&
    !differs(member.status) &&
    complete.every(
      ({ status }) => differs(status) && contains(everything(member), status.executed),
    );
  if (complete.length > 0 && !waiting.some(isBetter)) return bestOf(complete, fenced, options);
  if (waiting.length > 0) return waitFor(waiting);
  const election = byEpoch(voters, fenced, options);
  const slow = applying.filter(({ status }) => isApplying(status));
  return election.kind === 'refused' && slow.length > 0 ? waitFor(slow) : election;
}

const waitFor = (members: Members): Election => ({
  kind: 'wait',
  members: namesOf(members),
  reason: members.map(describeBacklog).join(', '),
});

/**
 * In a forced failover, elects the member that the administrator confirmed, once it has applied its
 * relay log.
 */
function electAccepted(members: Members, name: string): Election {
  const member = members.find((one) => one.name === name);
  if (member === undefined) {
    return {
      kind: 'refused',
      reason: `${name} could not be fenced`,
      remedy: 'Run the command again to get a new failover plan.',
    };
  }
  if (leftToApply(member).size > 0) {
    const { error } = member.status.applier;
    if (error === '') return waitFor([member]);
    return {
      kind: 'refused',
      reason: `more would be lost than was accepted: ${name} cannot apply its relay log (${error})`,
      remedy: 'Correct the applier error, or run the command again to get a new failover plan.',
    };
  }
  return {
    kind: 'elected',
    member: name,
    reason: 'an administrator accepted the loss of the transactions that it lacks',
  };
}

function byEpoch(voters: Members, fenced: Members, options: ElectionOptions): Election {
  const top = Math.max(...voters.map(epochOf));
  const contenders = voters.filter((member) => epochOf(member) === top);
  const complete = contenders
    .filter(isEligible)
    .filter(({ status }) =>
      contenders.every((other) => contains(status.executed, other.status.executed)),
    );
  const able = complete.length > 0 ? complete : withWholeHistory(contenders);
  if (able.length === 0) return refuseToCompare(contenders);
  const winners = able.filter(isEligible);
  const [best] = winners;
  if (best === undefined) return refuseErrant(able);
  const holdingBack = voters.filter(
    (member) => !contains(best.status.executed, leftToApply(member)),
  );
  return holdingBack.length > 0 ? refuseUnapplied(holdingBack) : bestOf(winners, fenced, options);
}

/**
 * Chooses candidates for primary when the members in the latest epoch have diverged, so that no
 * GTID set contains all the others. A candidate must have every transaction that could have been
 * acknowledged:
 * - those that all these members share. Replication is ordered, so they include all acknowledged
 * writes of earlier epochs;
 * - those created by the latest epoch's primary (`writer`).
 *
 * All other transactions are errant, and were never acknowledged. Returns the candidates with the
 * fewest errant transactions.
 */
function withWholeHistory(contenders: Members): Members {
  const writers = new Set(contenders.map(({ status }) => status.row?.serverUuid));
  const [writer] = writers;
  if (writer === undefined || writers.size > 1) return [];
  const sets = contenders.map(({ status }) => status.executed);
  const history = union(sets.reduce(intersection), ...sets.map((set) => ofServer(set, writer)));
  const able = contenders.filter(({ status }) => contains(status.executed, history));
  const errantOf = (member: ReachableMember): number =>
    isEligible(member) ? count(subtract(member.status.executed, history)) : Infinity;
  const least = Math.min(...able.map(errantOf));
  return able.filter((member) => errantOf(member) === least);
}

/**
 * Breaks a tie between candidates for primary. A member whose disk hangs or fails comes last. Otherwise, in
 * order of priority, prefers a member that:
 * 1. has not purged binary logs that another member still needs;
 * 2. is not known to have other rows than the last primary;
 * 3. runs the same MySQL release series, such as 8.4, as the member `model`;
 * 4. is named by `prefer`;
 * 5. has no data that was written without binary logging;
 * 6. is already partly promoted (`super_read_only` is off);
 * 7. is not `unverified`;
 * 8. is not `cold`.
 */
function bestOf(equals: Members, fenced: Members, options: ElectionOptions): Election {
  const { prefer, model, cold = [], unverified = [] } = options;
  const servesAll = ({ status }: ReachableMember): boolean =>
    fenced.every((other) => contains(everything(other), status.purged));
  const rank = (member: ReachableMember): number =>
    (hasBadDisk(member) ? 64 : 0) +
    (servesAll(member) ? 0 : 32) +
    (differs(member.status) ? 16 : 0) +
    (isSameSeries(member, model ?? member) ? 0 : 8) +
    (member.name === prefer ? 0 : 4) +
    (member.status.mark.state === 'none' ? 0 : 2) +
    (member.status.superReadOnly ? 1 : 0) +
    (unverified.includes(member.name) ? 0.5 : 0) +
    (cold.includes(member.name) ? 0.25 : 0);
  const [first, ...others] = [...equals].sort((a, b) => rank(a) - rank(b));
  if (first === undefined) {
    return {
      kind: 'refused',
      reason: 'none of the fenced members counts toward the quorum',
      remedy: 'Start the last primary with its existing data directory.',
    };
  }
  const reason =
    others.length === 0
      ? 'it is the only member with every transaction'
      : `it has every transaction of ${namesOf(others).join(' and ')}`;
  return { kind: 'elected', member: first.name, reason };
}

const describeBacklog = (member: ReachableMember): string =>
  `${member.name} still has to apply ${count(leftToApply(member))} transactions`;

function refuseToCompare(contenders: Members): Election {
  const [a, b] = contenders;
  const onlyOn = (one: ReachableMember, other: ReachableMember): string =>
    `only ${one.name} has ${abbreviateGtidSet(subtract(one.status.executed, other.status.executed))}`;
  const differences =
    a === undefined || b === undefined ? '' : `: ${onlyOn(a, b)}, ${onlyOn(b, a)}`;
  return {
    kind: 'refused',
    reason:
      `${namesOf(contenders).join(' and ')} have the same epoch, and neither has all ` +
      `transactions of the other${differences}`,
    remedy: `Start the unreachable members, or accept data loss: ${ACCEPT_LOSS}.`,
  };
}

const refuseErrant = (members: Members): Election => ({
  kind: 'refused',
  reason:
    `the latest writes are only on ${namesOf(members).join(' and ')}, together with old, ` +
    'unacknowledged ones that could overwrite newer rows on the replicas',
  remedy:
    'Start the last primary with its existing data directory. If that data is permanently lost: ' +
    `${ACCEPT_LOSS}.`,
});

function refuseUnapplied(members: Members): Election {
  const why = ({ name, status: { applier } }: ReachableMember): string => {
    if (applier.error === '') return `${name} has not finished applying its relay log`;
    return `${name} has received transactions that it cannot apply (${applier.error})`;
  };
  const hasError = members.some(({ status }) => status.applier.error !== '');
  return {
    kind: 'refused',
    reason: members.map(why).join('; '),
    remedy:
      'Start the last primary with its existing data directory, or ' +
      (hasError ? 'correct the applier error.' : 'wait for the applier.'),
  };
}
