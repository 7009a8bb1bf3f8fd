import {
  abbreviateGtidSet,
  count,
  identifyGtidSet,
  subtract,
  union,
  type GtidSet,
} from '../../../common/gtid/set.ts';
import type { Failover } from '../decision.ts';
import { epochAfterLoss } from '../epoch.ts';
import {
  responding,
  everything,
  type ReachableMember,
  type MemberObservation,
} from '../observation.ts';
import { counts } from '../quorum.ts';
import { mayHaveForgotten } from './witness.ts';

/** The effects of a forced failover, for an administrator to review before accepting data loss. */
export interface LossPlan {
  /** The member that would be promoted. */
  readonly member: string;
  readonly epoch: number;
  /**
   * The known transactions that would be lost: another member has them, or had them when it last
   * responded.
   */
  readonly lost: GtidSet;
  /** Unreachable members, which may have further transactions. */
  readonly away: readonly string[];
  /** Identifies the plan that an administrator confirms. It changes whenever the plan does. */
  readonly id: string;
  /** A human-readable description of the plan. */
  readonly text: string;
}

/**
 * Chooses the best member for a forced failover, after an ordinary failover was refused. The
 * candidates are the responding members that have data. They are ranked by the latest epoch that
 * they have applied, then by whether they count toward the quorum, then by their number of
 * transactions.
 * @returns undefined when no responding member has data
 */
export function planLoss(members: readonly MemberObservation[]): LossPlan | undefined {
  const able = responding(members).filter(
    (member) => everything(member).size > 0 && member.status.applier.error === '',
  );
  const [best] = [...able].sort((a, b) => compareRanks(rankOf(b), rankOf(a)));
  if (best === undefined) return undefined;
  const { name: member } = best;
  const lost = subtract(union(...members.map(everything)), everything(best));
  const away = members.filter(({ contact }) => contact.kind !== 'answers').map(({ name }) => name);
  const epoch = epochAfterLoss(members);
  const id = [epoch, member, identifyGtidSet(lost), away.join('+')].join('/');
  return { member, epoch, lost, away, id, text: describe(best, lost, away) + doubtOf(members) };
}

/** Converts an accepted plan into a failover decision. */
export const failoverWithLoss = (
  { member, text: reason }: LossPlan,
  members: readonly MemberObservation[],
): Failover => ({
  kind: 'failover',
  situation: 'no-primary',
  from: undefined,
  drain: false,
  fence: responding(members).map(({ name }) => name),
  prefer: member,
  accept: member,
  reason,
});

const rankOf = (member: ReachableMember): readonly number[] => [
  member.status.row?.epoch ?? 0,
  Number(counts(member)),
  count(everything(member)),
];

/** Compares two ranks lexicographically. */
const compareRanks = (a: readonly number[], b: readonly number[]): number =>
  a.map((value, index) => value - (b[index] ?? 0)).find((difference) => difference !== 0) ?? 0;

const doubtOf = (members: readonly MemberObservation[]): string =>
  responding(members).some(({ status }) => mayHaveForgotten(status))
    ? ' Acknowledged writes that a restarted replica had not synced may be lost too, and cannot be listed.'
    : '';

function describe(
  { name, status }: ReachableMember,
  lost: GtidSet,
  away: readonly string[],
): string {
  const sentences = [`${name} would become the primary.`];
  if (lost.size === 0) sentences.push('It has every known transaction.');
  else {
    const many = `${count(lost)} transactions that other members have or had`;
    sentences.push(`${many} would be lost: ${abbreviateGtidSet(lost)}.`);
  }
  if (away.length > 0) {
    sentences.push(
      `Any transactions that ${away.join(' and ')} committed since the last contact would be lost.`,
    );
  }
  sentences.push(
    'If such a member returns, its errant transactions are saved in binary logs for a week.',
    'Writes resume when one more member is running, even an empty one.',
  );
  if (status.isMarkedErrant) {
    sentences.push(
      `${name} has errant transactions, which may overwrite newer rows on the other members.`,
      'Afterward, stop the other members, delete their data, and start them to be re-seeded.',
    );
  }
  return sentences.join(' ');
}
