/** The value of the one row of `holdfast_operator.epoch`. */
export interface Row {
  readonly epoch: number;
  readonly member: string;
  readonly serverUuid: string;
}

/** A transaction. It is compared by object identity, because two can wrongly share a GTID. */
export interface Transaction {
  readonly uuid: string;
  readonly number: number;
  /** A `mark` is an empty transaction whose only purpose is to get an acknowledgment. */
  readonly kind: 'write' | 'mark' | 'epoch' | 'schema';
  /** The idempotency key of a client's write. */
  readonly key: string | undefined;
  readonly row: Row | undefined;
  /** When the originating member wrote it to its binary log, in simulated milliseconds. */
  readonly loggedAt: number;
  /**
   * A bitmask of the members that have it on disk: in the binary log, the data or the relay log.
   */
  holders: number;
  /**
   * A bitmask of the members that received it under `mysql.durability: received`, even if they have
   * since lost it.
   */
  receivers: number;
  /** Whether the transaction was acknowledged to or read by a client, and so must never be lost. */
  kept: boolean;
  /** When a copy was last lost with a member's disk (simulated ms), or undefined if never. */
  lostAt?: number;
  /** Set on an epoch row once its primary has opened to clients. */
  wasOpened?: true;
}

/** Formats a transaction for the log as its short GTID and key, such as `0.0:17 (w1-4)`. */
export const describe = ({ uuid, number, kind, key, row }: Transaction): string =>
  `${shortUuid(uuid)}:${number} (${row === undefined ? (key ?? kind) : `epoch ${row.epoch}`})`;

/** Abbreviates a simulated server_uuid as `member.generation`, plus one `'` per rewind. */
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
