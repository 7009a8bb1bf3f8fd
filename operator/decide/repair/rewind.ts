import type { TransactionHead } from '../../../common/binlog/transaction-head.ts';
import { contains, intersection, parseGtidSet, type GtidSet } from '../../../common/gtid/set.ts';
import { isSameLineage } from '../../../common/mysql/lineage.ts';
import { quorum } from '../../../common/mysql/members.ts';
import {
  everything,
  responding,
  type ReachableMember,
  type MemberObservation,
} from '../observation.ts';
import { counts } from '../quorum.ts';
import { isHalfDone, servingPrimary } from '../roles.ts';

/* Decides whether an old primary truncates its binary log. See docs/internals/repair.md. */

/** The end of the last binary log of a member that has crashed, and has not started since. */
export interface BinlogTail {
  readonly member: string;
  readonly serverUuid: string;
  /** The size of the binary log file, in bytes. */
  readonly size: number;
  /** The last transactions of the file, in log order. */
  readonly transactions: readonly TransactionHead[];
  /** Whether `transactions` lists every transaction in the file. */
  readonly isWhole: boolean;
}

export type RewindCommand =
  | {
      readonly kind: 'cut';
      readonly offset: number;
      readonly dropped: GtidSet;
      /**
       * The dropped transactions never left the member. It may therefore return to its present
       * server UUID at a later rewind, which keeps the number of UUIDs in GTID sets bounded.
       */
      readonly isUuidReusable?: true;
    }
  /** Nothing to truncate: the primary has all of the member's transactions. */
  | { readonly kind: 'keep' }
  /**
   * The crashed member must send earlier transactions, because the primary has none of those sent
   * so far.
   */
  | { readonly kind: 'more' }
  /**
   * The crashed member must send these transactions again, with the first `headBytes` bytes of
   * each.
   */
  | { readonly kind: 'read'; readonly transactions: readonly TransactionHead[] }
  | { readonly kind: 'refuse'; readonly reason: string };

/**
 * The maximum size of a GTID event. A crash can leave that event partly written, so an unreadable
 * tail of the binary log is tolerated if it is shorter than this size.
 */
const TORN_BYTES = 160;
/**
 * The maximum number of binary log bytes to request from a member, enough for 60 large
 * transactions. The hex encoding of these bytes must fit into `max_allowed_packet`.
 */
const MOST_BYTES = 8_000_000;

/**
 * Returns the current primary if it certainly has every write that the old primary `member` ever
 * acknowledged. That is certain when both conditions hold:
 * - The current primary accepts writes, which it does only after a replica has acknowledged its
 * promotion.
 * - A quorum of members responds, and none of them knows of a later failover.
 */
export function successorOf(
  members: readonly MemberObservation[],
  member: string,
): ReachableMember | undefined {
  const witnesses = responding(members).filter((one) => one.name !== member && counts(one));
  if (witnesses.length < quorum(members.length) || isHalfDone(members)) return undefined;
  const primary = servingPrimary(members);
  return witnesses.find(({ name }) => name === primary?.name);
}

/**
 * Decides where a crashed old primary must truncate its binary log, to drop the commits that the
 * new primary lacks.
 * @param members the members' statuses. Poll them after reading `tail` (the end of that binary
 * log), and before the old primary starts again
 */
export function planRewind(members: readonly MemberObservation[], tail: BinlogTail): RewindCommand {
  const primary = successorOf(members, tail.member);
  if (primary === undefined) return refuse('no quorum confirms a primary of a later epoch');
  const isKept = ({ gtid }: TransactionHead): boolean =>
    contains(primary.status.executed, parseGtidSet(gtid));
  const lastKept = tail.transactions.findLastIndex(isKept);
  if (lastKept < 0 && !tail.isWhole) return { kind: 'more' };
  const transactions = tail.transactions.slice(Math.max(0, lastKept));
  if (!isContiguous(transactions, tail.size))
    return refuse('the end of its binary log cannot be read');
  // Leave out a partly written last transaction, because crash recovery drops it by itself.
  const dropped = tail.transactions
    .slice(lastKept + 1)
    .filter(({ offset, length }) => offset + length <= tail.size);
  const [first] = dropped;
  if (first === undefined) return { kind: 'keep' };
  if (dropped.some(({ isTooShort }) => isTooShort)) {
    const bytes = transactions.reduce((sum, { headBytes }) => sum + headBytes, 0);
    return bytes > MOST_BYTES
      ? refuse('too many large transactions must be checked')
      : { kind: 'read', transactions };
  }
  const lasting = dropped.find(
    ({ gtid, isAtomic }) => !isAtomic || !isSameLineage(uuidIn(gtid), tail.serverUuid),
  );
  if (lasting !== undefined) return refuse(`crash recovery cannot roll back ${lasting.gtid}`);
  const gtids = parseGtidSet(dropped.map(({ gtid }) => gtid).join(','));
  const before = tail.transactions[lastKept];
  const others = members.filter(({ name }) => name !== tail.member);
  const isUuidReusable =
    before !== undefined &&
    responding(others).length === others.length &&
    responding(others).every((one) => hasNeverHad(one, gtids, { before, primary }));
  return {
    kind: 'cut',
    offset: first.offset,
    dropped: gtids,
    ...(isUuidReusable && { isUuidReusable }),
  };
}

/**
 * Whether a member has provably never applied one of the `dropped` transactions, and never will.
 * If that holds for all members, it also holds for backups and for the gateway's binary log
 * consumers, which get only transactions that a replica has.
 * @param before the transaction that precedes the dropped ones
 */
function hasNeverHad(
  member: ReachableMember,
  dropped: GtidSet,
  { before, primary }: { readonly before: TransactionHead; readonly primary: ReachableMember },
): boolean {
  const { promise, purged } = member.status;
  const isFenced = (promise?.epoch ?? 0) >= (primary.status.row?.epoch ?? Infinity);
  // A re-seed erases errant transactions. A clone has no binary logs, so a member that still has
  // `before` in its own has not been re-seeded since.
  const hasKeptItsData = counts(member) && !contains(purged, parseGtidSet(before.gtid));
  return isFenced && hasKeptItsData && intersection(everything(member), dropped).size === 0;
}

const refuse = (reason: string): RewindCommand => ({ kind: 'refuse', reason });
const uuidIn = (gtid: string): string => gtid.slice(0, 36);

/**
 * Whether the given transactions cover the binary log up to its end, without a gap that could hide
 * another transaction.
 */
const isContiguous = (transactions: readonly TransactionHead[], size: number): boolean =>
  transactions.every(({ offset, length }, index) => {
    const next = transactions[index + 1];
    return next === undefined
      ? offset + length > size - TORN_BYTES
      : offset + length === next.offset;
  });

/**
 * Returns `set` without the GTIDs that the member wrote under its earlier server UUIDs. A member
 * changes its UUID at each rewind, which cuts unacknowledged transactions from the binary log and
 * saves them elsewhere. The caller looks for transactions that a re-seed would destroy, and can
 * ignore these saved ones.
 */
export const withoutRewound = (set: GtidSet, serverUuid: string): GtidSet =>
  new Map(
    [...set].filter(
      ([key]) => uuidIn(key) === serverUuid || !isSameLineage(uuidIn(key), serverUuid),
    ),
  );
