import { holds, type Transaction } from '../../../common/binlog/reader.ts';
import { type GtidSet, contains } from '../../../common/gtid/set.ts';
import type { OpenMember } from '../members/members.ts';

/** The position from which the next binlog stream must continue the archive. */
export interface ArchivePosition {
  readonly covered: GtidSet;
  readonly variant: string;
  /**
   * For each member name, the transaction at which the backup stopped reading that member's binlog.
   * Reading stops at the first transaction that the member itself wrote as primary, because only
   * transactions that a replica has applied are archived.
   */
  readonly cuts: ReadonlyMap<string, Transaction>;
}

/** Returns the replicas that can supply the next binlogs, or the primary if no replica can. */
export function sourcesFor(
  { covered, variant, cuts }: ArchivePosition,
  open: readonly OpenMember[],
): readonly OpenMember[] {
  const able = open.filter((one) => {
    const cut = cuts.get(one.member.name);
    const isCut = cut !== undefined && holds(one.executed, cut) && !holds(covered, cut);
    return !isCut && one.variant === variant && contains(covered, one.purged);
  });
  const replicas = able.filter(({ role }) => role === 'replica');
  // If no replica can supply the binlogs, use the primary, provided that it has unarchived
  // transactions. Only the transactions that it applied as a replica, before its promotion, will be
  // archived from it.
  return replicas.length > 0 ? replicas : able.filter((one) => !contains(covered, one.executed));
}

/** Why {@link sourcesFor} found no member. */
export function whyNoSource(
  { covered, variant }: ArchivePosition,
  open: readonly OpenMember[],
): string {
  if (open.every((one) => one.role === 'primary' || one.variant !== variant)) {
    return 'the replicas may have data that is in no binary log';
  }
  return open.some(({ purged }) => contains(covered, purged))
    ? 'no replica has applied some transactions, so a restore might fail at them'
    : 'all members have purged binary logs that were not archived yet';
}

/**
 * Returns a replica, preferably one with the given `variant`. Members can differ in data that was
 * written without binary logging, and a variant is an ID for that data (see variant.ts).
 */
export function replicaOf(open: readonly OpenMember[], variant = ''): OpenMember | undefined {
  const replicas = open.filter(({ role }) => role === 'replica');
  return replicas.find((one) => one.variant === variant) ?? replicas[0];
}
