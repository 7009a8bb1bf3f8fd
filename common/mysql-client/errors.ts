import { RETRYABLE, UNAVAILABLE_ERRORS } from '../mysql/retryable-errors.ts';

/** The category of an error, which determines whether and where to retry. */
export type Failure =
  /** The attempt conflicted with another transaction. The member is healthy. */
  | 'contended'
  /**
   * The member is shutting down, read-only, offline, out of connections or unreachable. The client
   * must find the primary again.
   */
  | 'leaving'
  /** The member is no longer the primary: another one has been found. */
  | 'superseded'
  /**
   * A table, column or procedure is missing, possibly because a schema migration has not run yet.
   */
  | 'unready'
  /**
   * The statement is invalid, the account lacks a privilege, or a value violates a constraint, such
   * as a length limit, a unique key or a foreign key. A retry would fail again.
   */
  | 'refused'
  /** An error that a failover does not explain. It is logged, and the attempt is retried. */
  | 'unexpected';

const CONTENDED = new Set<number>([
  RETRYABLE.lockWaitTimeout,
  RETRYABLE.deadlock,
  RETRYABLE.tableDefinitionChanged,
  RETRYABLE.needReprepare,
  RETRYABLE.userLockDeadlock,
]);

/** MySQL's error when a trigger or a procedure refuses something with SIGNAL. */
const ER_SIGNAL_EXCEPTION = 1644;
/** The message of the only SIGNAL error that is retried. See once.ts. */
export const KEY_DELETED = 'The key was deleted in this moment; try again';

const LEAVING = new Set<number>([
  ...UNAVAILABLE_ERRORS,
  RETRYABLE.normalShutdown,
  RETRYABLE.shutdownComplete,
  RETRYABLE.abortingConnection,
  RETRYABLE.netReadError,
  RETRYABLE.netReadTimeout,
  RETRYABLE.netWriteError,
  RETRYABLE.netWriteTimeout,
  RETRYABLE.errorDuringCommit,
  RETRYABLE.newAbortingConnection,
  RETRYABLE.tooManyUserConnections,
  RETRYABLE.userLimitReached,
  RETRYABLE.readOnlyTransaction,
  RETRYABLE.connectionKilled,
  RETRYABLE.serverGone,
  RETRYABLE.serverLost,
  RETRYABLE.commitHookFailed,
  RETRYABLE.rollbackDuringCommit,
]);

const UNREADY = new Set([
  1049, // ER_BAD_DB_ERROR
  1054, // ER_BAD_FIELD_ERROR
  1146, // ER_NO_SUCH_TABLE
  1305, // ER_SP_DOES_NOT_EXIST
]);

/** Error numbers for faults of the server rather than of the statement. */
const SERVER_FAULTS = new Set([
  1004,
  1005,
  1015,
  1016,
  1017,
  1018,
  1024,
  1026, // a file cannot be created, read or written
  1021,
  1114,
  3675, // the disk is full
  1030,
  1034,
  1194,
  1712,
  1877, // the storage engine failed, or a table is corrupt
  1037,
  1041,
  1135,
  1206,
  1637, // out of memory, threads, locks or undo slots
  1105,
  1815, // unknown and internal errors
  1129,
  1130,
  1820,
  1862,
  3118, // the host or the account is blocked
  1181,
  1598, // the rollback or the binlog failed
  3024, // ER_QUERY_TIMEOUT: another member may be faster
]);
/**
 * The lowest SQL error number. Lower numbers come from the server's file and memory routines, so
 * they count as server faults.
 */
const FIRST_SQL_ERROR = 1000;

const LOST = new Set([
  'PROTOCOL_CONNECTION_LOST',
  'ECONNREFUSED',
  'ECONNRESET',
  'EPIPE',
  'ETIMEDOUT',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ERR_STREAM_DESTROYED',
  'ERR_STREAM_WRITE_AFTER_END',
]);

/** The properties that mysql2 and this package set on errors. */
export interface DriverError extends Error {
  readonly errno?: number;
  readonly code?: string;
  readonly sqlState?: string;
  readonly fatal?: boolean;
}

/** A statement timed out. Whether the server executed it is unknown. */
export class DeadlineError extends Error {
  override name = 'DeadlineError';
  readonly code = 'HOLDFAST_STATEMENT_TIMEOUT';
  constructor(operation: string, deadlineMs: number) {
    const after = `within ${Math.round(deadlineMs)} ms`;
    super(`${operation} did not complete ${after}; its outcome is unknown`);
  }
}

const ABANDONED = {
  late: "The write's deadline passed before this attempt could commit",
  expired: 'A statement was still running when its write timed out',
  running: 'An earlier attempt with the same idempotency key is still running',
  purged: 'The idempotency key expired during this attempt',
  'slow batch': 'A batch of inserts was too slow, so they are sent one by one',
} as const;

/** An attempt was given up for a reason that casts no doubt on the member. */
export class AttemptAbandoned extends Error {
  override name = 'AttemptAbandoned';
  readonly code = 'HOLDFAST_ATTEMPT_ABANDONED';
  readonly reason: keyof typeof ABANDONED;
  constructor(reason: keyof typeof ABANDONED, options?: ErrorOptions) {
    super(ABANDONED[reason], options);
    this.reason = reason;
  }
}

/** Whether an attempt did not start because an earlier one is still running. */
export const isDuplicate = (error: unknown): boolean =>
  error instanceof AttemptAbandoned && error.reason === 'running';

/** A newer primary was found while a statement hung on the old one. */
export class Superseded extends Error {
  override name = 'Superseded';
  readonly code = 'HOLDFAST_PRIMARY_CHANGED';
}

/** The client refused an argument or a statement. Nothing was changed. */
export class InvalidInput extends TypeError {
  override name = 'InvalidInput';
  readonly code = 'HOLDFAST_INVALID_INPUT';
}

/**
 * The client is configured with a CA, but the server does not offer TLS. Nothing was sent to the
 * server.
 */
export class TlsRequired extends Error {
  override name = 'TlsRequired';
  readonly code = 'HOLDFAST_TLS_REQUIRED';
  /** Marks the connection as closed, as the `fatal` property of mysql2's errors does. */
  readonly fatal = true;
  constructor(host: string, options: ErrorOptions) {
    super(
      `Refused to log in at ${host}, because it offers no TLS. Enable TLS on that server, or ` +
        'check who responds at its address',
      options,
    );
  }
}

/**
 * If a timeout was caused by a TlsRequired error, appends that error's message. The user then knows
 * to fix TLS instead of raising the timeout.
 */
const withRefusal = (message: string, { cause }: ErrorOptions): string =>
  cause instanceof TlsRequired ? `${message}. ${cause.message}` : message;

/**
 * Classifies a statement's error. A timeout is classified as `leaving`, so the client looks for the
 * primary again.
 */
export function classify(error: unknown): Failure {
  if (!(error instanceof Error)) return 'unexpected';
  if (error instanceof Superseded) return 'superseded';
  if (error instanceof AttemptAbandoned) return 'contended';
  if (error instanceof InvalidInput) return 'refused';
  const { errno = 0, code = '', sqlState = '', fatal, message } = error as DriverError;
  if (errno === ER_SIGNAL_EXCEPTION) return message === KEY_DELETED ? 'contended' : 'refused';
  if (CONTENDED.has(errno)) return 'contended';
  if (LEAVING.has(errno)) return 'leaving';
  if (UNREADY.has(errno)) return 'unready';
  if (fatal === true || error instanceof DeadlineError || LOST.has(code)) return 'leaving';
  // SQLSTATE classes: 08 connection, 28 login, 40 transaction rolled back, 70 interrupted.
  const isAboutStatement = /^(?!08|28|40|70)\w{5}$/.test(sqlState);
  // SQLSTATE cannot separate server faults from statement errors, since both use the general HY000.
  // So server faults are recognized by error number.
  const isServerFault = errno < FIRST_SQL_ERROR || SERVER_FAULTS.has(errno);
  return isAboutStatement && !isServerFault ? 'refused' : 'unexpected';
}

/**
 * Whether retrying the statement is pointless. After such an error the transaction is still open.
 */
export const isRefusal = (error: unknown): boolean => classify(error) === 'refused';

/** The idempotency key belongs to a different write. Nothing was changed. */
export class KeyReused extends Error {
  override name = 'KeyReused';
  readonly code = 'HOLDFAST_KEY_REUSED';
  constructor() {
    super('The idempotency key was used for a different write. Use a new key for a new write');
  }
}

/** No primary confirmed the write in time. A retry with the same idempotency key is safe. */
export class Unconfirmed extends Error {
  override name = 'Unconfirmed';
  readonly code = 'HOLDFAST_WRITE_UNCONFIRMED';
  constructor(seconds: number, options: ErrorOptions) {
    const remedy = 'Its outcome is unknown: retry it with the same idempotency key';
    const message = `No primary confirmed the write within ${seconds} s. ${remedy}`;
    super(withRefusal(message, options), options);
  }
}

/** No member responded to a read in time. */
export class Unavailable extends Error {
  override name = 'Unavailable';
  readonly code = 'HOLDFAST_UNAVAILABLE';
  constructor(message: string, options: ErrorOptions = {}) {
    super(withRefusal(message, options), options);
  }
}

/**
 * A schema migration cannot be applied, and a retry would not help. `cause` is the driver's error.
 */
export class MigrationFailed extends Error {
  override name = 'MigrationFailed';
  readonly code = 'HOLDFAST_MIGRATION_FAILED';
}

/** The client was used after `close()`. */
export class ClientClosed extends Error {
  override name = 'ClientClosed';
  readonly code = 'HOLDFAST_CLIENT_CLOSED';
  constructor() {
    super('The client was closed. Call connect() for a new one');
  }
}
