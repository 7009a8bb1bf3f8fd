import type { Targets } from './targets.ts';

/**
 * Classifies a statement by how it can commit.
 * - `read` and `write` commit nothing inside a transaction.
 * - `batch` is a multi-statement query of reads, writes and `SET`.
 * - `set` changes only the session.
 * - `ddl` commits once, and responds with a plain OK.
 * - `other` may commit any number of times.
 */
export type StatementKind =
  | 'read'
  | 'write'
  | 'batch'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'set'
  | 'ddl'
  | 'other';

/**
 * A session value that a statement reads, such as `ROW_COUNT()`. Most of these values are set by
 * earlier statements. `conditions` means the levels, codes and messages of warnings and errors.
 */
export type Use =
  | 'rowCount'
  | 'warningCount'
  | 'conditions'
  | 'sqlState'
  | 'conditionDetails'
  | 'foundRows'
  | 'lastInsertId'
  | 'connectionId';

/**
 * The levels of effect that a statement can have on the open transaction, from weakest to
 * strongest.
 * - `session`: might depend on the transaction, but never causes MySQL to roll back.
 * - `tables`: reads tables, so a deadlock on a metadata lock can roll the transaction back.
 * - `autocommit`: might enable autocommit, which commits.
 * - `commit`: might commit implicitly in another way.
 * - `rows`: might change or lock rows, or ends the transaction explicitly.
 */
export const REACHES = ['nothing', 'session', 'tables', 'autocommit', 'commit', 'rows'] as const;
export type Reach = (typeof REACHES)[number];

export interface Insertion {
  /** How the statement handles a duplicate key. */
  readonly onDuplicate: 'error' | 'ignore' | 'update' | 'replace';
  /** The first name in the column list. Empty for `INSERT … SET`; undefined without a list. */
  readonly firstColumn: string | undefined;
  /** Whether the first value of the first row is `NULL` or `DEFAULT`. */
  readonly beginsWithDefault: boolean;
  /** Whether the rows may come from a query, as in `INSERT … SELECT`. */
  readonly hasQuery: boolean;
}

/** The parsed options of a `SHOW WARNINGS` or `SHOW ERRORS` statement. */
export interface Listing {
  readonly hasOnlyErrors: boolean;
  readonly offset: number;
  readonly limit: number;
}

export interface Kill {
  readonly scope: 'CONNECTION' | 'QUERY';
  /** The connection ID to kill, or undefined if it is given as an expression. */
  readonly id: number | undefined;
}

/** The assignments to `session_track_*` in a SET. */
export interface TrackingAssignments {
  /** A SET statement with only the `session_track_*` assignments. */
  readonly sql: Buffer;
  /** The byte range of each assignment in the original query. */
  readonly ranges: readonly (readonly [start: number, end: number])[];
  /** Whether the last assignment in the original SET is to a `session_track_*` variable. */
  readonly isLast: boolean;
}

/** The properties that follow from a statement's syntactic form. */
export interface Form {
  readonly kind: StatementKind;
  /**
   * Set if the statement creates session state that the gateway cannot restore after a failover.
   * The value names that state. The gateway cannot detect when the state is gone, so the session
   * can no longer move to another member.
   */
  readonly pin?: string | undefined;
  /**
   * The statement may change user variables, locks, temporary tables or roles, so the session must
   * be inspected afterward.
   */
  readonly leavesState?: boolean;
  /** The statement is of the kind `other`, but cannot commit, even if it fails. */
  readonly neverCommits?: boolean;
  /** The statement is allowed on the read port. */
  readonly isReadOnly?: boolean;
  readonly uses?: readonly Use[];
  /** The statement returns the rows of a query, and so sets `FOUND_ROWS()`. */
  readonly isQuery?: boolean;
  /** The statement sets, releases or rolls back to a savepoint. */
  readonly isSavepoint?: boolean;
  /** The statement reads the warnings without clearing them. */
  readonly isDiagnostic?: boolean;
  /** The kind of stored program or view that the statement defines. The body does not run. */
  readonly defines?: 'function' | 'procedure' | 'trigger' | 'event' | 'view';
  /**
   * Whether the session holds `LOCK TABLES` after the statement. The gateway derives this from the
   * SQL, because MySQL's session tracking stops reporting table locks after any DDL.
   */
  readonly locksTables?: boolean | undefined;
  /** The statement is `COMMIT RELEASE` or `ROLLBACK RELEASE`, which also closes the connection. */
  readonly releases?: boolean;
  /**
   * The tables to which the statement might add an AUTO_INCREMENT column, and so number the
   * existing rows in storage order. The table names are spelled as in the SQL.
   */
  readonly numberedTables?: readonly Buffer[];
  readonly insertion?: Insertion;
  readonly listing?: Listing;
  readonly setsTracking?: TrackingAssignments;
  /**
   * Set if the statement reads a `session_track_*` variable. It is `alone` if it changes nothing but
   * user variables, and so can run with the client's values instead of the gateway's.
   */
  readonly readsTracking?: 'alone' | 'mixed';
  readonly kill?: Kill | undefined;
  /**
   * Maps each statement name in a `PREPARE` or `DEALLOCATE` to whether that prepared statement
   * exists after the query.
   */
  readonly preparations?: ReadonlyMap<string, boolean>;
  /** A collation assignment that session tracking does not report, as a clause for `SET`. */
  readonly collation?: string | undefined;
}

/** The gateway's description of a query, derived from its text before it runs. */
export interface Statement extends Form {
  readonly uses: readonly Use[];
  /** Every word that could name a schema, a table, a column or a stored program. */
  readonly names: ReadonlySet<string>;
  /** The user variables that the statement may read. */
  readonly variables?: ReadonlySet<string>;
  /**
   * The variables that the binlog does not record, and that the query may set for itself with SET
   * or an optimizer hint.
   */
  readonly overrides?: readonly string[];
  /** The query may set `time_zone`, with SET or an optimizer hint. */
  readonly setsZone?: boolean;
  /** What the query's own text writes. Undefined if it has no write. */
  readonly targets?: Targets;
  /**
   * The words and texts of the dynamic SQL that the command may run, and whether it may compute a table's name.
   * They depend on the session, so `Review` adds them.
   */
  readonly dynamic?:
    | {
        readonly names: ReadonlySet<string>;
        readonly texts: readonly string[];
        readonly isComputed: boolean;
      }
    | undefined;
  readonly assignsVariable?: boolean;
  /**
   * Set if the statement's own text leaves no state except in user variables. These are the ones
   * that it assigns with `SET` or `INTO`, as spelled. It may also assign any of {@link variables}.
   */
  readonly onlyAssigns?: ReadonlySet<string> | undefined;
  /** The statement takes or releases a named lock. */
  readonly usesNamedLock?: boolean;
  /**
   * Whether the query needs one timestamp or a running clock.
   * - `once`: one timestamp is enough, because at most the first statement reads the time, perhaps
   * in a column default or trigger.
   * - `running`: the clock must advance during the query, for example because a procedure or a
   * later statement might read the time.
   */
  readonly time?: 'once' | 'running' | undefined;
  /**
   * The statement may run SQL that is not in its text: a stored routine or a prepared statement.
   */
  readonly callsRoutine?: boolean;
  readonly reach: Reach;
  /** The statement may have a `FOR UPDATE` or `FOR SHARE` clause. */
  readonly hasLockingClause?: boolean;
  /**
   * The statement might use `ROW_COUNT()` or `FOUND_ROWS()` in a condition. MySQL fixes those
   * values when the statement is prepared, so the gateway cannot prepare the statement again after
   * a failover.
   */
  readonly bindsResults?: boolean;
  /**
   * The statement is a write with a `LIMIT` or a subquery. A replay could change different rows,
   * even if the affected-row count is the same.
   */
  readonly choosesRows?: boolean;
  readonly calculatesFoundRows?: boolean;
  /** The statement may have a LIMIT clause that skips rows. */
  readonly hasOffset?: boolean;
  /** The statement calls `LAST_INSERT_ID()` with an argument. */
  readonly setsLastInsertId?: boolean;
  /** The statement has a versioned comment that another MySQL version may read differently. */
  readonly dependsOnVersion?: boolean;
  /**
   * The statement defines a stored program with side effects, so the gateway must reload its list
   * of stored programs before that program is used.
   */
  readonly changesCatalog?: boolean;
  /** The query defines a stored program or a view, perhaps among other statements. */
  readonly hasDefinition?: boolean;
  /** The query's semicolons are certain to be inside the body of one stored program. */
  readonly isOneDefinition?: boolean;
  /** The query defines something that all gateways must know before a statement uses it. */
  readonly needsAnnouncement?: boolean;
  /** The names of the routines that the statement may call directly. */
  readonly routines?: readonly string[];
  /**
   * The byte offset at which to split a multi-statement query. Set if the gateway must handle one
   * of the statements itself, such as a `KILL`.
   */
  readonly splitAt?: number;
  /**
   * An alternative description for a query whose semicolons might be inside a stored program's
   * body, instead of separating statements. It is used if MySQL returns a single result, which
   * proves that the query was one statement.
   */
  readonly ifSingle?: Statement;
}

/** Builds a minimal `Statement`, for the gateway's own statements and for commands without SQL. */
export const plainStatement = (kind: StatementKind): Statement => ({
  kind,
  uses: [],
  names: new Set(),
  reach: 'nothing',
});

/**
 * Returns a query's final classification, once its response has shown whether it was one statement
 * or several.
 */
export const executedForm = (
  statement: Statement,
  { results, error }: { readonly results: number; readonly error?: unknown },
): Statement =>
  (results === (error === undefined ? 1 : 0) ? statement.ifSingle : undefined) ?? statement;

/** Whether the query may contain a `CALL` or an `EXECUTE`. */
export const runsHiddenSql = ({ kind, names }: Statement): boolean =>
  kind === 'other' && (names.has('call') || names.has('execute'));

/**
 * The reason given when a session cannot move to another member because it ran an unrecognized
 * statement.
 */
export const UNKNOWN_STATEMENT = 'a statement that the gateway does not know';

/**
 * The reason given when a session cannot move to another member because the client's
 * `session_track_*` values have replaced the gateway's.
 */
export const OWN_TRACKING = 'its own session tracking';

/**
 * `SET CHARACTER SET` implies this assignment, but MySQL's session tracking does not report the
 * change.
 */
export const SCHEMA_COLLATION = 'collation_connection = @@collation_database';
