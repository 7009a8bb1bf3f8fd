import { contains, EMPTY_GTID_SET, type GtidSet } from '../../common/gtid/set.ts';
import { acknowledgments } from '../../common/mysql/members.ts';
import { responding, type MemberObservation } from './observation.ts';
import { lastPrimary } from './roles.ts';

/* Decides which binary logs a member purges to free space. See docs/guides/repair.md#disk-space. */

/** The size and the free space of a member's volume, in bytes. */
export interface Space {
  readonly size: number;
  readonly free: number;
}

/** A binary log that is no longer written. */
export interface ClosedLog {
  readonly name: string;
  readonly bytes: number;
  /** The transactions of this file and of all earlier ones. */
  readonly through: GtidSet;
}

/** The input of {@link planPurge}. */
export interface PurgeInput {
  readonly members: readonly MemberObservation[];
  /** The member whose volume it is. */
  readonly member: string;
  readonly space: Space;
  /** The size of all binary logs of the member. */
  readonly logBytes: number;
  /** The member's oldest binary logs, oldest first. */
  readonly oldest: readonly ClosedLog[];
  /** The transactions in the backup archive; undefined if backups are off. */
  readonly archived: GtidSet | undefined;
  /** On a standby site, the transactions of the writable site's primary. */
  readonly source?: GtidSet | undefined;
}

export type PurgePlan =
  /** There is enough space, or what remains is needed and can still be afforded. */
  | { readonly kind: 'keep' }
  /** Space is short, but the oldest file may hold the last copy of a transaction. */
  | { readonly kind: 'blocked'; readonly reason: string }
  | {
      readonly kind: 'purge';
      /** The oldest files, without a gap. */
      readonly logs: readonly ClosedLog[];
      /** The members that have not applied all of them, and may need a re-seed. */
      readonly abandoned: readonly string[];
      /** Whether the backup archive lacks some of them. */
      readonly outrunsArchive: boolean;
      /** Whether clients that are still reading them are disconnected. */
      readonly evictsReaders: boolean;
    };

/** On a large disk, binary logs are always purged below this much free space. */
const LEAST_MARGIN = 256 * 2 ** 20;
/** The share of the margin below which replicas and binary log clients no longer hold a file. */
const READERS_SHARE = 3 / 4;
/** The same for the archive. It comes last, because a re-seed loses nothing, but a gap is final. */
const ARCHIVE_SHARE = 1 / 2;

/**
 * Whether the logs are too small to be worth a re-seed or a gap: about two files. The data is what
 * fills such a volume, so a clone would not fit on it either.
 */
const isNegligible = (size: number, logBytes: number): boolean =>
  logBytes <= Math.min(size / 32, 2 ** 30);

/**
 * The free space that purging maintains: a quarter of the volume, but no more than the binary logs
 * take. Logs that are smaller than the free space are not what fills a disk, such as a laptop's.
 */
export const marginOf = (size: number, logBytes: number): number =>
  Math.min(size / 4, Math.max(logBytes, LEAST_MARGIN));

/** Whether so little is free that a purge which fails needs an administrator. */
export const isUrgent = ({ size, free }: Space, logBytes: number): boolean =>
  free < READERS_SHARE * marginOf(size, logBytes);

/**
 * Whether a binary log with these transactions may ever be purged. The primary must have applied
 * them, or they could be errant, and their log is then kept for an administrator. So must as many
 * reachable members as a commit needs, so that a failover finds them, and a re-seed has a donor.
 * @param owner the member with the log. After a reset of its GTIDs, they do not identify its writes
 */
export function hasOtherCopies(
  members: readonly MemberObservation[],
  owner: string,
  gtids: GtidSet,
  source?: GtidSet,
): boolean {
  const primary = source ? { executed: source } : lastPrimary(members)?.status;
  const copies = responding(members).filter(
    ({ status }) =>
      !status.isGivenUp && status.gap === undefined && contains(status.executed, gtids),
  );
  return (
    copies.some(({ name }) => name === owner) &&
    primary !== undefined &&
    contains(primary.executed, gtids) &&
    copies.length > acknowledgments(members.length)
  );
}

const lacking = (members: readonly MemberObservation[], gtids: GtidSet): readonly string[] =>
  members
    .filter(({ status }) => !contains(status?.executed ?? EMPTY_GTID_SET, gtids))
    .map(({ name }) => name);

/** Chooses the fewest files that restore the margin, or the share of it that overrules their users. */
export function planPurge(input: PurgeInput): PurgePlan {
  const { members, member, space, logBytes, oldest, archived, source } = input;
  const isArchived = (gtids: GtidSet): boolean =>
    archived === undefined || contains(archived, gtids);
  const shareFor = ({ through }: ClosedLog, leftBytes: number): number => {
    if (isArchived(through) && lacking(members, through).length === 0) return 1;
    if (isNegligible(space.size, leftBytes)) return 0;
    return isArchived(through) ? READERS_SHARE : ARCHIVE_SHARE;
  };
  const logs: ClosedLog[] = [];
  let freed = 0;
  for (const log of oldest) {
    const leftBytes = logBytes - freed;
    if (space.free + freed >= shareFor(log, leftBytes) * marginOf(space.size, leftBytes)) break;
    if (!hasOtherCopies(members, member, log.through, source)) break;
    logs.push(log);
    freed += log.bytes;
  }
  const last = logs.at(-1);
  if (last !== undefined) {
    return {
      kind: 'purge',
      logs,
      abandoned: lacking(members, last.through),
      outrunsArchive: !isArchived(last.through),
      evictsReaders: isUrgent(space, logBytes) && !isNegligible(space.size, logBytes),
    };
  }
  const [first] = oldest;
  if (
    first === undefined ||
    !isUrgent(space, logBytes) ||
    hasOtherCopies(members, member, first.through, source)
  )
    return { kind: 'keep' };
  return {
    kind: 'blocked',
    reason: `the primary and a reachable replica have not both applied ${first.name}`,
  };
}
