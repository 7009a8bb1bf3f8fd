import { contains } from '../../../common/gtid/set.ts';
import { acknowledgments } from '../../../common/mysql/members.ts';
import { compareSeries, seriesOf } from '../../../common/mysql/series.ts';
import {
  responding,
  everything,
  type ReachableMember,
  type MemberObservation,
} from '../observation.ts';
import { counts } from '../quorum.ts';
import { lastPrimary } from '../roles.ts';

/*
 * Rules for choosing the primary during an upgrade, while the members run different MySQL series.
 * MySQL supports replication only to the same or a newer series. These rules only choose among
 * members that have every acknowledged write.
 */

/** A member, with its last status if it ever had one. */
export type VersionedMember = Pick<MemberObservation, 'name' | 'status'>;

/**
 * Whether the first member runs an older MySQL release series than the second. False if either
 * member has never responded.
 */
export const isOlder = ({ status: a }: VersionedMember, { status: b }: VersionedMember): boolean =>
  a !== undefined && b !== undefined && compareSeries(a.version, b.version) < 0;

export const isSameSeries = (a: VersionedMember, b: VersionedMember): boolean =>
  !isOlder(a, b) && !isOlder(b, a);

/** The display name of the member's series, such as `MySQL 8.4`. */
export const seriesName = ({ status }: VersionedMember): string =>
  `MySQL ${seriesOf(status?.version ?? '')}`;

/**
 * Returns the member whose MySQL release series the next primary should run: the member requested
 * in a switchover, or else the last primary. Keeping the series avoids a failover that downgrades
 * the primary, or that makes a partial upgrade irreversible.
 * @param known all members, with their last status
 */
export const seriesModel = (
  known: readonly MemberObservation[],
  prefer: string | undefined,
): VersionedMember | undefined => known.find(({ name }) => name === prefer) ?? lastPrimary(known);

/**
 * How the election's winner hands the primary role over to another member, if the winner does not
 * run the preferred MySQL release series (see {@link seriesModel}).
 */
export type HandOver =
  | { readonly kind: 'none' }
  /** `member` has received every transaction, and wins the election once it has applied them. */
  | { readonly kind: 'wait'; readonly member: string }
  /**
   * `member` should become the primary, but lacks some transactions of the elected replica. The
   * elected replica is promoted temporarily, without accepting clients, so that `member` can
   * replicate those transactions.
   */
  | { readonly kind: 'relay'; readonly member: string };

/**
 * During a MySQL upgrade, a failover may elect a member of the wrong release series (such as 9.7
 * instead of 8.4). Decides whether and how that winner passes the primary role to a member of the
 * preferred series.
 * @param fenced the members that took part in the election
 * @param model a member that runs the preferred series
 */
export function planHandOver(
  winner: Pick<ReachableMember, 'name' | 'status'>,
  fenced: readonly ReachableMember[],
  model: VersionedMember | undefined,
): HandOver {
  if (model === undefined || isSameSeries(winner, model)) return { kind: 'none' };
  const { executed } = winner.status;
  const wanted = fenced.filter(
    (member) =>
      isSameSeries(member, model) &&
      counts(member) &&
      !member.status.isMarkedErrant &&
      member.status.applier.error === '' &&
      contains(executed, everything(member)) &&
      contains(everything(member), winner.status.purged),
  );
  const complete = wanted.find((member) => contains(everything(member), executed));
  if (complete !== undefined) {
    const hasLost = contains(complete.status.executed, executed);
    return hasLost ? { kind: 'none' } : { kind: 'wait', member: complete.name };
  }
  const [behind] = wanted;
  return behind === undefined ? { kind: 'none' } : { kind: 'relay', member: behind.name };
}

/**
 * Checks the MySQL release series of the member that a switchover would promote. The series must
 * not be older than the primary's. A newer series is allowed only if a second upgraded member can
 * serve as the replica.
 * @returns why the switchover is refused; undefined if it is allowed
 */
export function whyNotSwitchTo(
  member: VersionedMember,
  primary: VersionedMember,
  members: readonly MemberObservation[],
): string | undefined {
  if (isOlder(member, primary)) {
    return (
      `${member.name} runs ${seriesName(member)}, and the primary ${seriesName(primary)}: ` +
      'a downgrade is not supported'
    );
  }
  const followers = responding(members).filter(
    (other) => other.name !== member.name && !isOlder(other, member),
  );
  if (!isOlder(primary, member) || followers.length >= acknowledgments(members.length)) {
    return undefined;
  }
  return `${member.name} runs ${seriesName(member)}, and only older members could replicate from it`;
}
