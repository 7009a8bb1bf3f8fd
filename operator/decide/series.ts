import { contains } from '../../common/gtid/set.ts';
import { acknowledgments } from '../../common/mysql/members.ts';
import { compareSeries, seriesOf } from '../../common/mysql/series.ts';
import {
  responding,
  everything,
  type ReachableMember,
  type MemberObservation,
} from './observation.ts';
import { counts } from './quorum.ts';
import { lastPrimary } from './roles.ts';

/*
 * Rules for choosing the primary during an upgrade, while the members run different MySQL series.
 * MySQL supports replication only to the same or a newer series. These rules only choose among
 * members that have every acknowledged write.
 */

/** A member, with its last status if it ever had one. */
export type VersionedMember = Pick<MemberObservation, 'name' | 'status'>;

/** Compares MySQL series. A member that has never responded is neither older nor newer. */
export const isOlder = ({ status: a }: VersionedMember, { status: b }: VersionedMember): boolean =>
  a !== undefined && b !== undefined && compareSeries(a.version, b.version) < 0;

export const isSameSeries = (a: VersionedMember, b: VersionedMember): boolean =>
  !isOlder(a, b) && !isOlder(b, a);

/** The display name of the member's series, such as `MySQL 8.4`. */
export const seriesName = ({ status }: VersionedMember): string =>
  `MySQL ${seriesOf(status?.version ?? '')}`;

/**
 * The member whose MySQL series the next primary should have: the target of a switchover, or else
 * the last primary. Where possible, a failover then neither makes an upgrade irreversible nor
 * downgrades the primary.
 * @param known all members, with their last status
 */
export const seriesModel = (
  known: readonly MemberObservation[],
  prefer: string | undefined,
): VersionedMember | undefined => known.find(({ name }) => name === prefer) ?? lastPrimary(known);

/**
 * How an election's winner that runs the wrong MySQL series passes the primary role to a member of
 * the preferred one (see {@link seriesModel}).
 */
export type HandOver =
  | { readonly kind: 'none' }
  /** `member` has received every transaction, and wins once it has applied them. */
  | { readonly kind: 'wait'; readonly member: string }
  /**
   * The winner is promoted without accepting clients, only to send `member` the transactions that
   * it lacks.
   */
  | { readonly kind: 'relay'; readonly member: string };

/**
 * Decides whether and how the election's winner passes the primary role to a member of the
 * preferred MySQL series.
 * @param fenced the members that took part in the election
 * @param model the member whose series is preferred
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
 * Checks the MySQL series of a switchover's target. It must not be older than the primary, and may
 * be newer only if another upgraded member can replicate from it.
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
