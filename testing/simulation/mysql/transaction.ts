/** The value of the one row of `holdfast_operator.epoch`. */
export interface Row {
  readonly epoch: number;
  readonly member: string;
  readonly serverUuid: string;
}

/**
 * A simulated transaction. Transactions are compared by object identity, because two different
 * transactions can wrongly have the same GTID.
 */
export interface Transaction {
  readonly uuid: string;
  readonly number: number;
  /**
   * The kind of transaction. A `mark` is an empty transaction whose only purpose is to get a
   * replica's acknowledgment.
   */
  readonly kind: 'write' | 'mark' | 'epoch' | 'schema';
  /** The idempotency key of a client's write. */
  readonly key: string | undefined;
  readonly row: Row | undefined;
  /**
   * When the originating member wrote the transaction to the binary log, in simulated milliseconds.
   */
  readonly loggedAt: number;
  /**
   * A bitmask of the members that have the transaction on disk: in the binary log, the data or the
   * relay log.
   */
  holders: number;
  /**
   * A bitmask of the members that received the transaction under `mysql.durability: received`,
   * including members that have since lost the transaction.
   */
  receivers: number;
  /**
   * Whether a client has received an acknowledgment for the transaction, or has read its data. Such
   * a transaction must never be lost.
   */
  kept: boolean;
  /**
   * When a disk loss last destroyed a copy of the transaction (simulated ms), or undefined if none
   * has.
   */
  lostAt?: number;
  /**
   * Set on the transaction that wrote an epoch row, once the primary of that epoch accepts clients.
   */
  wasOpened?: true;
  /** Set once another member has applied the transaction, so that a backup may have it. */
  wasReplicated?: true;
}

/** Formats a transaction for the log as its short GTID and key, such as `0.0:17 (w1-4)`. */
export const describe = ({ uuid, number, kind, key, row }: Transaction): string =>
  `${shortUuid(uuid)}:${number} (${row === undefined ? (key ?? kind) : `epoch ${row.epoch}`})`;

/** Abbreviates a simulated server_uuid as `member.generation`, plus one `'` per new UUID. */
export const shortUuid = (uuid: string): string =>
  `${Number(uuid.slice(0, 8))}.${Number(uuid.slice(-12))}` + "'".repeat(Number(uuid.slice(9, 13)));

/** The server_uuid of a member's nth data directory. */
export const uuidOf = (member: number, generation: number): string =>
  `${String(member).padStart(8, '0')}-0000-0000-0000-${String(generation).padStart(12, '0')}`;

/** Counts the members in a bitmask. */
export function countOf(bits: number): number {
  let count = 0;
  for (let left = bits; left > 0; left >>= 1) count += left & 1;
  return count;
}

/** The number of members that have a transaction on disk. */
export const copies = ({ holders }: Transaction): number => countOf(holders);
