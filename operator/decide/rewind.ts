import type { TransactionHead } from '../../common/binlog/transaction-head.ts';
import { contains, parseGtidSet, type GtidSet } from '../../common/gtid/set.ts';
import { isSameLineage } from '../../common/mysql/lineage.ts';
import { quorum } from '../../common/mysql/members.ts';
import { responding, type ReachableMember, type MemberObservation } from './observation.ts';
import { counts } from './quorum.ts';
import { isHalfDone, servingPrimary } from './roles.ts';

/* Decides whether an old primary truncates its binary log. See docs/internals/rewind.md. */

/** The end of the last binary log of a member that has crashed, and has not started since. */
export interface BinlogTail {
  readonly member: string;
  readonly serverUuid: string;
  /** The size of the binary log file, in bytes. */
  readonly size: number;
  /** The last transactions of the file, in log order. */
  readonly transactions: readonly TransactionHead[];
  /** The file has no earlier transactions. */
  readonly isWhole: boolean;
}

export type RewindOrder =
  | { readonly kind: 'cut'; readonly offset: number; readonly dropped: GtidSet }
  /** Nothing to truncate: the primary has all of the member's transactions. */
  | { readonly kind: 'keep' }
  /** Send earlier transactions: the tail does not reach back to one that the primary has. */
  | { readonly kind: 'more' }
  /** Send these transactions again, each with its `headBytes`. */
  | { readonly kind: 'read'; readonly transactions: readonly TransactionHead[] }
  | { readonly kind: 'refuse'; readonly reason: string };

/** A crash can tear the last GTID event, which is never longer than this. */
const TORN_BYTES = 160;
/**
 * The most bytes to request from a member, enough for 60 large transactions. Their hex encoding
 * must fit into `max_allowed_packet`.
 */
const MOST_BYTES = 8_000_000;

/**
 * The primary, if it certainly has every write that this member ever acknowledged. It is open, so
 * its epoch row was acknowledged. Any later epoch would be known to one member of each quorum.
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
 * @param members their status must have been read after the tail, while the tail's member was
 * already down
 */
export function planRewind(members: readonly MemberObservation[], tail: BinlogTail): RewindOrder {
  const primary = successorOf(members, tail.member);
  if (primary === undefined) return refuse('no quorum confirms a primary of a later epoch');
  const isKept = ({ gtid }: TransactionHead): boolean =>
    contains(primary.status.executed, parseGtidSet(gtid));
  const lastKept = tail.transactions.findLastIndex(isKept);
  if (lastKept < 0 && !tail.isWhole) return { kind: 'more' };
  const transactions = tail.transactions.slice(Math.max(0, lastKept));
  if (!isContiguous(transactions, tail.size))
    return refuse('the end of its binary log cannot be read');
  // Crash recovery drops an incomplete transaction by itself.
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
  const gtids = dropped.map(({ gtid }) => gtid).join(',');
  return { kind: 'cut', offset: first.offset, dropped: parseGtidSet(gtids) };
}

const refuse = (reason: string): RewindOrder => ({ kind: 'refuse', reason });
const uuidIn = (gtid: string): string => gtid.slice(0, 36);

/** Whether no unknown transaction lies between or after these. */
const isContiguous = (transactions: readonly TransactionHead[], size: number): boolean =>
  transactions.every(({ offset, length }, index) => {
    const next = transactions[index + 1];
    return next === undefined
      ? offset + length > size - TORN_BYTES
      : offset + length === next.offset;
  });

/**
 * Removes the GTIDs that a member wrote before a rewind. If such a transaction is errant and in
 * none of its binary logs, it was truncated after it had been committed, and is in the saved tail.
 */
export const withoutRewound = (set: GtidSet, serverUuid: string): GtidSet =>
  new Map(
    [...set].filter(
      ([key]) => uuidIn(key) === serverUuid || !isSameLineage(uuidIn(key), serverUuid),
    ),
  );
