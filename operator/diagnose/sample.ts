import { USERS } from '../../common/names.ts';

/**
 * A session on a member. Users control its strings, so sanitize them with `text.ts` for display.
 */
export interface SessionInfo {
  /** The connection ID, as `KILL` takes it. */
  readonly id: number;
  readonly user: string;
  readonly host: string;
  readonly database?: string | null;
  readonly command: string;
  /** Time since the session's statement began, or since the session became idle. */
  readonly seconds: number;
  readonly state: string | null;
  /** The beginning of the session's current statement. */
  readonly sql: string | null;
}

/** A row of `performance_schema.metadata_locks`. */
export interface MetadataLock {
  readonly session: number;
  /** The type of the locked object, such as `TABLE` or `GLOBAL`. */
  readonly scope: string;
  readonly schema: string | null;
  readonly name: string | null;
  readonly type: string;
  readonly status: 'GRANTED' | 'PENDING';
}

/** An open InnoDB transaction. */
export interface Transaction {
  readonly id: string;
  /** 0 for a prepared XA transaction, which has no session. */
  readonly session: number;
  readonly seconds: number;
  readonly rowsModified: number;
  readonly rowsLocked: number;
}

/**
 * A transaction that waits for another transaction's row lock. `waiter` and `holder` are {@link
 * Transaction.id} values.
 */
export interface RowLockWait {
  readonly waiter: string;
  readonly holder: string;
}

/** An applier worker with a transaction in progress. */
export interface Worker {
  readonly session: number;
  readonly gtid: string;
  /** Time since the worker began the transaction. */
  readonly seconds: number;
  /** MySQL's estimate of how much of an ALTER TABLE is done, from 0 to about 1. */
  readonly progress: number | null;
  /** When the source committed the transaction, by the source's clock, in Unix seconds. */
  readonly committedAt: number;
}

/** The inexpensive part of a sample, which is read at every poll. */
export interface Overview {
  /** The member's clock, seconds since 1970. */
  readonly now: number;
  readonly executed: string;
  readonly connections: number;
  readonly maxConnections: number;
  /** The number of committing sessions whose statement has run for at least a second. */
  readonly committing: number;
  /** The global `transaction_read_only`. */
  readonly transactionsReadOnly: boolean;
  /** The service's database has the option READ ONLY. */
  readonly schemaReadOnly: boolean;
  /** The error code with which mysqld has just logged a full disk. */
  readonly diskError: string | null;
  /** Threads that wait for free space. Each retries once a minute. */
  readonly waitingForSpace: number;
  /** The busy applier workers, longest-running first. */
  readonly workers: readonly Worker[];
}

/**
 * The expensive part of a sample. It is read only while some session is waiting, because InnoDB
 * latches its lock system to list transactions and locks.
 */
export interface Activity {
  readonly sessions: readonly SessionInfo[];
  readonly locks: readonly MetadataLock[];
  readonly transactions: readonly Transaction[];
  readonly rowLockWaits: readonly RowLockWait[];
}

/** One poll of one member. */
export type Sample = Overview & Activity;

/**
 * The thread states of a committing session that waits for the disk, for a replica's
 * acknowledgment, or for an earlier commit.
 */
export const COMMIT_STATES: readonly string[] = [
  'Waiting for semi-sync ACK from replica',
  'waiting for handler commit',
  'Waiting for disk space',
];

/** The {@link MetadataLock.scope} of `GET_LOCK()` and of other advisory locks. */
export const NAMED_LOCKS: readonly string[] = ['USER LEVEL LOCK', 'LOCKING SERVICE'];

/** Metadata lock types that exclude writes to a table. */
export const WRITE_EXCLUDING: readonly string[] = [
  'SHARED_READ_ONLY',
  'SHARED_NO_WRITE',
  'SHARED_NO_READ_WRITE',
];

/** Accounts of the cluster itself. Killing their sessions would stop replication or a repair. */
export const CLUSTER_USERS: readonly string[] = [
  USERS.operator,
  USERS.replication,
  USERS.supervisor,
  'system user',
];
