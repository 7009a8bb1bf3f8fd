/**
 * - `read` and `write` commit nothing inside a transaction. `batch` is several of them, and `SET`.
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

/** What a statement reads of the session's past. `conditions` are the levels, codes and messages. */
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
 * What a statement has to do with the open transaction, in ascending order.
 * - `session`: it may depend on the transaction, but cannot lose it on a stock server.
 * - `tables`: it reads tables, so a deadlock on a metadata lock can roll the transaction back.
 * - `autocommit`: it may enable autocommit, which commits.
 * - `commit`: it may commit implicitly in another way.
 * - `rows`: it may change or lock rows, or it ends the transaction explicitly.
 */
export const REACHES = ['nothing', 'session', 'tables', 'autocommit', 'commit', 'rows'] as const;
export type Reach = (typeof REACHES)[number];

export interface Insertion {
  /** What a duplicate key does. */
  readonly onDuplicate: 'error' | 'ignore' | 'update' | 'replace';
  /** The first name in its column list. Empty for `INSERT … SET`; undefined without a list. */
  readonly firstColumn: string | undefined;
  /** The first value of its first row is `NULL` or `DEFAULT`. */
  readonly beginsWithDefault: boolean;
  /** Its rows may come from a query. */
  readonly hasQuery: boolean;
}

/** `SHOW WARNINGS` or `SHOW ERRORS`. */
export interface Listing {
  readonly hasOnlyErrors: boolean;
  readonly offset: number;
  readonly limit: number;
}

export interface Kill {
  readonly scope: 'CONNECTION' | 'QUERY';
  /** Undefined for an expression. */
  readonly id: number | undefined;
}

/** The assignments to `session_track_*` in a SET. */
export interface TrackingAssignments {
  /** A statement with only these. */
  readonly sql: Buffer;
  /** Their byte offsets in the query. */
  readonly ranges: readonly (readonly [start: number, end: number])[];
  /** No other assignment follows them. */
  readonly isLast: boolean;
}

/** What follows from the form of a statement. */
export interface Form {
  readonly kind: StatementKind;
  /** What it leaves in the session that the gateway can neither restore nor see released. */
  readonly pin?: string | undefined;
  /** It may change what an inspection reads: user variables, locks, temporary tables or roles. */
  readonly leavesState?: boolean;
  /** The read port accepts it. */
  readonly isReadOnly?: boolean;
  readonly uses?: readonly Use[];
  /** It returns the rows of a query, and so sets `FOUND_ROWS()`. */
  readonly isQuery?: boolean;
  /** It sets, releases or rolls back to a savepoint. */
  readonly isSavepoint?: boolean;
  /** It reads the warnings without clearing them. */
  readonly isDiagnostic?: boolean;
  /** It defines a stored program or a view, whose body it does not run. */
  readonly defines?: 'function' | 'procedure' | 'trigger' | 'event' | 'view';
  /** Whether the session holds `LOCK TABLES` after it. Session tracking forgets that at any DDL. */
  readonly locksTables?: boolean | undefined;
  /** `COMMIT RELEASE` or `ROLLBACK RELEASE`. */
  readonly releases?: boolean;
  /** The tables to which it may add an AUTO_INCREMENT column without sorting them, as written. */
  readonly numberedTables?: readonly Buffer[];
  readonly insertion?: Insertion;
  readonly listing?: Listing;
  readonly setsTracking?: TrackingAssignments;
  /** It reads a `session_track_*` variable, and changes nothing but user variables. */
  readonly readsTracking?: boolean;
  readonly kill?: Kill | undefined;
  /** The names in its `PREPARE` and `DEALLOCATE`, and whether each exists after it. */
  readonly preparations?: ReadonlyMap<string, boolean>;
  /** Its assignment of collations, which session tracking does not report, as SQL for `SET`. */
  readonly collation?: string | undefined;
}

/** What the gateway knows of a query before it runs. */
export interface Statement extends Form {
  readonly uses: readonly Use[];
  /** All that could name a schema, a table, a column or a stored program. */
  readonly names: ReadonlySet<string>;
  /** The user variables that it may read. */
  readonly variables?: ReadonlySet<string>;
  readonly assignsVariable?: boolean;
  /** It takes or releases a named lock. */
  readonly usesNamedLock?: boolean;
  /**
   * - `once`: its first statement may read the time, also for a column default or in a trigger.
   * - `running`: it needs a running clock, as a procedure or a second such statement does.
   */
  readonly time?: 'once' | 'running' | undefined;
  /** It may run SQL that it does not show: a stored routine, or a prepared statement. */
  readonly callsRoutine?: boolean;
  readonly reach: Reach;
  /** `FOR UPDATE` or `FOR SHARE`. */
  readonly hasLockingClause?: boolean;
  /** It may have `ROW_COUNT()` or `FOUND_ROWS()` in a condition, which MySQL evaluates in a PREPARE. */
  readonly bindsResults?: boolean;
  /** It writes with a `LIMIT` or a subquery, so an equal row count does not prove equal rows. */
  readonly choosesRows?: boolean;
  readonly calculatesFoundRows?: boolean;
  /** It calls `LAST_INSERT_ID()` with an argument. */
  readonly setsLastInsertId?: boolean;
  /** It has a versioned comment that another MySQL version may read differently. */
  readonly dependsOnVersion?: boolean;
  /** It defines a program that the gateway must know of before its first use. */
  readonly changesCatalog?: boolean;
  /** The gateway serves one of its statements separately, which begins or ends at this byte. */
  readonly splitAt?: number;
  /** Its meaning if it has one result, which shows that its semicolons were inside a definition. */
  readonly ifSingle?: Statement;
}

/** For a statement of the gateway's own, or a command without SQL. */
export const plainStatement = (kind: StatementKind): Statement => ({
  kind,
  uses: [],
  names: new Set(),
  reach: 'nothing',
});

/** The meaning of a statement, once its response has shown how many it was. */
export const executedForm = (
  statement: Statement,
  { results, error }: { readonly results: number; readonly error?: unknown },
): Statement =>
  (results === (error === undefined ? 1 : 0) ? statement.ifSingle : undefined) ?? statement;

/** Whether it may have a `CALL` or an `EXECUTE`. */
export const runsHiddenSql = ({ kind, names }: Statement): boolean =>
  kind === 'other' && (names.has('call') || names.has('execute'));

/** The pin of a statement that is not on the list of known forms. */
export const UNKNOWN_STATEMENT = 'a statement that the gateway does not know';

/** The pin of a session whose member has the client's values of `session_track_*`. */
export const OWN_TRACKING = 'its own session tracking';

/** What `SET CHARACTER SET` does in addition to what it reports. */
export const SCHEMA_COLLATION = 'collation_connection = @@collation_database';
