/** A large table that a replica must scan to apply an UPDATE or a DELETE. */
export interface KeylessTable {
  /** The schema-qualified, quoted table name. */
  readonly table: string;
  /** InnoDB's estimate of the row count. */
  readonly rows: number;
  /** The SQL that adds a primary key with the same values on all members. */
  readonly statement: string;
}

/** An account has set a variable that lets writes bypass row-based replication. */
export interface Bypass {
  readonly variable: string;
  readonly account: string;
  /** When the variable was set, as `YYYY-MM-DD hh:mm:ss.ffffff` in UTC, by the member's clock. */
  readonly at: string;
}

/** A non-InnoDB table, which CLONE would copy without its rows. */
export interface ForeignTable {
  /** The schema-qualified, quoted table name. */
  readonly name: string;
  readonly engine: string;
  readonly hasRows: boolean;
}

/** Facts about a member that are too expensive to read in every status poll. */
export interface Inspection {
  readonly serverUuid: string;
  /** The most recent change of a variable that lets writes bypass replication. */
  readonly bypass: Bypass | undefined;
  /** Someone has set `read_only` or `super_read_only` since mysqld started. */
  readonly wasWritable: boolean;
  /** Variables that holdfast relies on, and that `SET PERSIST` overrides. */
  readonly persisted: readonly string[];
  readonly foreignTables: readonly ForeignTable[];
  readonly keylessTables: readonly KeylessTable[];
  /**
   * The database names in grants that contain wildcards. Such grants have no effect, because MySQL
   * treats wildcards as literal characters while `partial_revokes` is on.
   */
  readonly wildcardGrants: readonly string[];
  /**
   * The accounts of semisynchronous replicas that are not cluster members. Such a replica is a
   * risk: MySQL accepts its acknowledgment, so a commit can succeed without reaching a second
   * member.
   */
  readonly outsideReplicas: readonly string[];
  /** Replication channels that are not holdfast's, as SQL strings. */
  readonly channels: readonly string[];
}
