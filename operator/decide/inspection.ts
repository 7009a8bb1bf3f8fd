/** A large table that a replica must scan to apply an UPDATE or a DELETE. */
export interface KeylessTable {
  /** Qualified and quoted. */
  readonly table: string;
  /** InnoDB's estimate. */
  readonly rows: number;
  /** The SQL that adds a primary key with the same values on all members. */
  readonly statement: string;
}

/** A member's durable record of unlogged data. CLONE copies it, as it copies that data. */
export interface UnloggedMark {
  /**
   * - `held`: it may have unlogged data, and is not re-seeded until an administrator decides.
   * - `keep`: an administrator keeps that data, and not all members have it yet.
   * - `discard`: an administrator allows the re-seed.
   * - `none`: nothing is open.
   */
  readonly state: 'none' | 'held' | 'keep' | 'discard';
  /** Completes the sentence "It may have data that the other members lack: …". */
  readonly cause: string;
  /** server_uuid of the member on which the data was written. */
  readonly origin: string;
  /** {@link Bypass.at} of the last bypass that this mark accounts for. */
  readonly seen: string;
  /**
   * Changes whenever an administrator keeps unlogged data; '' before the first time. Binary logs
   * cannot bring a member from one generation to another.
   */
  readonly generation: string;
}

/** An account has set a variable that lets writes bypass row-based replication. */
export interface Bypass {
  readonly variable: string;
  readonly account: string;
  /** `YYYY-MM-DD hh:mm:ss.ffffff`, UTC, by the member's clock. */
  readonly at: string;
}

/** A table that CLONE would copy without its rows. */
export interface ForeignTable {
  /** Qualified and quoted. */
  readonly name: string;
  readonly engine: string;
  readonly hasRows: boolean;
}

/** What is too expensive to read with every status. */
export interface Inspection {
  readonly serverUuid: string;
  /** The latest one. */
  readonly bypass: Bypass | undefined;
  /** Someone has set `read_only` or `super_read_only` since mysqld started. */
  readonly wasWritable: boolean;
  /** Variables that holdfast relies on, and that `SET PERSIST` overrides. */
  readonly persisted: readonly string[];
  readonly foreignTables: readonly ForeignTable[];
  readonly keylessTables: readonly KeylessTable[];
  /** Schema patterns in grants. They match nothing, since `partial_revokes` is on. */
  readonly wildcardGrants: readonly string[];
  /** Accounts of replicas that acknowledge commits, but are no members. MySQL counts them too. */
  readonly outsideReplicas: readonly string[];
  /** Replication channels that are not holdfast's, as SQL strings. */
  readonly channels: readonly string[];
}
