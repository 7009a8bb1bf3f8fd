import { contains } from '../../common/gtid.ts';
import { acknowledgements, quorum } from '../../common/members.ts';
import { compareSeries, seriesOf } from '../../common/mysql-series.ts';
import {
  answering,
  everything,
  type AnsweringMember,
  type MemberObservation,
} from './observation.ts';

/*
 * Who may be the primary while the members run different MySQL series, during an upgrade. MySQL
 * supports replication only to the same or a newer series. These rules only choose among members
 * that have every acknowledged write.
 */

type Member = Pick<MemberObservation, 'name' | 'status'>;

/** A member that has never answered is neither older nor newer. */
export const isOlder = ({ status: a }: Member, { status: b }: Member): boolean =>
  a !== undefined && b !== undefined && compareSeries(a.version, b.version) < 0;

export const isSameSeries = (a: Member, b: Member): boolean => !isOlder(a, b) && !isOlder(b, a);

/** Such as `MySQL 8.4`. */
export const seriesName = ({ status }: Member): string =>
  `MySQL ${seriesOf(status?.version ?? '')}`;

/** Whether, as the primary, it could get acknowledgements only from members of an older series. */
export function hasOnlyOlderFollowers(member: Member, members: readonly Member[]): boolean {
  const others = members.filter(({ name }) => name !== member.name);
  return others.length > 0 && others.every((other) => isOlder(other, member));
}

/**
 * Whether too few members have the series of this one to form a quorum. The cluster should then
 * stay on the older series.
 * @param known all N members, with their last status
 */
export const isAheadOfQuorum = (member: Member, known: readonly Member[]): boolean =>
  known.some((other) => isOlder(other, member)) &&
  known.filter((other) => other.status !== undefined && !isOlder(other, member)).length <
    quorum(known.length);

/** How the winner of an election gets out of the way of an older member. */
export type HandBack =
  | { readonly kind: 'none' }
  /** This older member has received everything. It wins once it has applied that. */
  | { readonly kind: 'wait'; readonly member: string }
  /** The winner is promoted without clients, to pass on what the older members lack. */
  | { readonly kind: 'relay' };

/**
 * What to do when the only upgraded member wins an election.
 * @param fenced the members that took part
 * @param known all N members, with their last status
 */
export function planHandBack(
  winner: AnsweringMember,
  fenced: readonly AnsweringMember[],
  known: readonly Member[],
): HandBack {
  if (!isAheadOfQuorum(winner, known)) return { kind: 'none' };
  const older = fenced.filter((member) => isOlder(member, winner));
  const isSound = ({ status }: AnsweringMember): boolean =>
    status.promise?.own === true && !status.isMarkedErrant && status.applier.error === '';
  const complete = older.filter((member) => contains(everything(member), winner.status.executed));
  if (complete.length === 0) return { kind: older.some(isSound) ? 'relay' : 'none' };
  const applying = complete
    .filter(isSound)
    .find(({ status }) => !contains(status.executed, winner.status.executed));
  return applying === undefined ? { kind: 'none' } : { kind: 'wait', member: applying.name };
}

/**
 * Why the primary should not switch over to this member.
 * @returns undefined when their series allow it
 */
export function whyNotSwitchTo(
  member: Member,
  primary: Member,
  members: readonly MemberObservation[],
): string | undefined {
  if (isOlder(member, primary)) {
    return (
      `${member.name} runs ${seriesName(member)}, and the primary ${seriesName(primary)}: ` +
      'a downgrade is not supported'
    );
  }
  const followers = answering(members).filter(
    (other) => other.name !== member.name && !isOlder(other, member),
  );
  if (!isOlder(primary, member) || followers.length >= acknowledgements(members.length)) {
    return undefined;
  }
  return `${member.name} runs ${seriesName(member)}, and only older members could replicate from it`;
}
