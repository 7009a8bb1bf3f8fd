import { createConnection, type Connection, type QueryError } from 'mysql2';
import { startDump } from '../../common/binlog/dump-packets.ts';
import { TLS_FILES } from '../../common/deployment/kubernetes.ts';
import { cutOff, wasGreeted } from '../../common/mysql-client/connections/cut-off.ts';
import {
  driverOptions,
  encrypted,
  hasEncrypted,
  type Encryption,
  encryptionBy,
} from '../../common/mysql-client/connections/encryption.ts';
import { LATE_LOGIN_MS } from '../../common/mysql-client/topology/latency.ts';
import type { Endpoint, MemberAddress } from '../../common/mysql/members.ts';

/**
 * The idle time before TCP keepalive probes begin, in ms. A dead connection is closed ten seconds
 * later. Without keepalive, the operator would not notice that a member lost power during a CLONE,
 * which may take hours.
 */
const KEEP_ALIVE_MS = 10_000;

/**
 * The settings of the operator's sessions. They override global values that an administrator may
 * have set for an application. The row lock timeout is short, because the operator waits for a row
 * lock only when the holder is a commit that no replica has acknowledged. long_query_time keeps the
 * operator's deliberate waits out of the slow query log. In a time zone with daylight saving time,
 * the age of a heartbeat would be wrong by an hour when the clocks change.
 */
const SESSION_SETTINGS = `SET SESSION autocommit = ON, sql_mode = 'STRICT_TRANS_TABLES',
  transaction_isolation = 'REPEATABLE-READ', transaction_read_only = OFF, sql_safe_updates = OFF,
  sql_select_limit = 18446744073709551615, sql_big_selects = ON, max_execution_time = 0,
  innodb_lock_wait_timeout = 2, long_query_time = 3600, time_zone = '+00:00'`;

/** The credentials of a MySQL account. */
export interface Login {
  readonly user: string;
  readonly password: string;
}

/** MySQL did not respond in time. The statement may still be running, so end the session. */
export class DeadlineError extends Error {
  override name = 'DeadlineError';
}

/** The driver error that a {@link SessionError} wraps. */
export type FailedQuery = Error & Pick<QueryError, 'code'> & Partial<Pick<QueryError, 'errno'>>;

/**
 * A statement or connection failed. `errno` is MySQL's error number, and `code` is the name of the
 * MySQL or system error.
 */
export class SessionError extends Error {
  override name = 'SessionError';
  readonly errno: number | undefined;
  readonly code: string;
  constructor(message: string, cause: FailedQuery) {
    super(message, { cause });
    // Keep only MySQL's error numbers, which are positive. Socket and DNS errors have a negative
    // errno.
    this.errno = (cause.errno ?? 0) > 0 ? cause.errno : undefined;
    this.code = cause.code;
  }
}

/** One row of a result, by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** One connection to a member. Its statements run one after the other. */
export interface AdminSession {
  /** MySQL's connection id. */
  readonly id: number;
  /** For a session through a gateway, the ID that `KILL` needs there. */
  readonly gatewayId?: number;
  /**
   * Runs one statement.
   * @param deadlineMs the timeout, including time spent queued behind earlier statements
   * @returns the result rows, if any
   * @throws DeadlineError, or SessionError when the statement failed or the connection is lost
   */
  readonly query: (
    sql: string,
    deadlineMs: number,
    values?: readonly unknown[],
  ) => Promise<readonly Row[]>;
  /**
   * Requests a binary log stream, and returns its bytes. The session can then only be ended.
   * @param idleMs the stream fails after this long without data
   */
  readonly dump: (request: Buffer, idleMs: number) => AsyncIterable<Buffer>;
  /** Restarts the idle timeout, without a statement and without waiting for the response. */
  readonly ping: () => void;
  /** Resolves when the connection is lost or ended. The error says why. */
  readonly lost: Promise<Error>;
  readonly alive: boolean;
  /** Closes the connection immediately, even if a statement is running. */
  readonly end: () => void;
}

/** Options for {@link openSession}. */
export interface SessionOptions {
  readonly member: MemberAddress;
  readonly login: Login;
  /** Whether to connect to the member's admin port or its client port. */
  readonly via: 'admin' | 'clients';
  /** The timeout for connecting and logging in. */
  readonly deadlineMs: number;
  /** Returns extra time for a slow member, which is added to the login and statement timeouts. */
  readonly graceMs?: () => number;
  /** Allows several statements in one query, whose result is then a list of their results. */
  readonly multipleStatements?: boolean;
  /** For a server that is not a member: requires a certificate of this CA (PEM), with any name. */
  readonly ca?: string;
}

/**
 * Connects to a member.
 * @throws DeadlineError on a timeout, or SessionError. If nothing listens on the port, the
 * SessionError's `code` is ECONNREFUSED.
 */
export type OpenSession = (options: SessionOptions) => Promise<AdminSession>;

/** {@link OpenSession} over the network, without encryption. */
export const openSession: OpenSession = (options) => attempt(options, undefined);

/** Returns a function that opens sessions with the given TLS settings. */
export const sessionsWith =
  (encryption: Encryption | undefined): OpenSession =>
  (options) =>
    options.ca === undefined
      ? encrypted(options.member.host, encryption, (used) => attempt(options, used))
      : attempt(options, {
          ssl: { ...encryptionBy(options.ca)?.ssl, ca: options.ca, verifyIdentity: false },
        });

/**
 * The TLS options for CHANGE REPLICATION SOURCE. A member uses TLS if the operator has itself
 * connected to it over TLS.
 */
export const replicationTls = (replica: Endpoint): string =>
  hasEncrypted(replica.host)
    ? `SOURCE_SSL = 1, SOURCE_SSL_CA = '${TLS_FILES.ca}', SOURCE_SSL_VERIFY_SERVER_CERT = 1`
    : 'SOURCE_SSL = 0';

/**
 * The TLS clause for CLONE INSTANCE, which takes its certificate settings from server variables.
 */
export const cloneTls = (recipient: Endpoint): string =>
  `REQUIRE ${hasEncrypted(recipient.host) ? 'SSL' : 'NO SSL'}`;

async function attempt(
  { member, login, via, deadlineMs, graceMs = () => 0, multipleStatements = false }: SessionOptions,
  encryption: Encryption | undefined,
): Promise<AdminSession> {
  const port = via === 'admin' ? member.adminPort : member.port;
  const connection = createConnection({
    host: member.host,
    port,
    ...login,
    connectTimeout: 0,
    enableKeepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
    multipleStatements,
    dateStrings: true,
    supportBigNumbers: true,
    ...driverOptions(encryption),
  });
  const lost = watchLoss(connection);
  // Extend the login timeout once the server has sent its handshake. The server is then slow rather
  // than dead, and starting the login again would not be faster.
  const loginGraceMs = (): number => graceMs() + (wasGreeted(connection) ? LATE_LOGIN_MS : 0);
  await within({ deadlineMs, graceMs: loginGraceMs }, `Connecting to ${member.name}`, (done) =>
    connection.connect((error) =>
      error === null ? void connection.query(SESSION_SETTINGS, done) : done(error),
    ),
  ).catch((error: unknown) => {
    cutOff(connection);
    throw named(error, `Connecting to ${member.name} (${member.host}:${port})`);
  });
  return wrap(connection, member.name, lost, graceMs);
}

type Done = (error: Error | null | undefined, result?: unknown) => void;

interface Loss {
  readonly promise: Promise<Error>;
  readonly report: (error: Error) => void;
  /**
   * The callbacks of statements in flight. The driver drops them when a connection is destroyed.
   */
  readonly pending: Set<Done>;
  happened: boolean;
}

function watchLoss(connection: Connection): Loss {
  const { promise, resolve } = Promise.withResolvers<Error>();
  const report = (error: Error): void => {
    loss.happened = true;
    for (const done of loss.pending) done(error);
    loss.pending.clear();
    resolve(error);
  };
  const loss: Loss = { promise, happened: false, pending: new Set(), report };
  connection.on('error', loss.report);
  connection.on('end', () => loss.report(new Error('the server closed the connection')));
  return loss;
}

function wrap(
  connection: Connection,
  name: string,
  loss: Loss,
  graceMs: () => number,
): AdminSession {
  let last = '';
  return {
    id: connection.threadId ?? 0,
    lost: loss.promise,
    get alive() {
      return !loss.happened;
    },
    end: () => {
      cutOff(connection);
      loss.report(new Error('connection closed by the operator'));
    },
    ping: () => connection.ping(() => undefined),
    dump: (request, idleMs) => {
      const socket = startDump(connection, request);
      const timeout = `${name}: no binary log data within ${idleMs} ms`;
      return socket.setTimeout(idleMs, () => socket.destroy(new DeadlineError(timeout)));
    },
    query: async (sql, deadlineMs, values = []) => {
      const what = `${name}: ${sql.slice(0, 80)}${sql.length > 80 ? '…' : ''}`;
      // Run a repeated SELECT, such as the status query, as a prepared statement. This halves the
      // query's cost for mysqld.
      const isRepeated = sql === last && sql.startsWith('SELECT') && values.length === 0;
      last = sql;
      try {
        const rows = await within<unknown>({ deadlineMs, graceMs }, what, (done) => {
          loss.pending.add(done);
          const responded = (error: QueryError | null, result: unknown): void => {
            loss.pending.delete(done);
            done(error, result);
          };
          if (isRepeated) connection.execute(sql, responded);
          else connection.query(sql, [...values], responded);
        });
        return Array.isArray(rows) ? (rows as Row[]) : [];
      } catch (error) {
        // Mark the session as lost here. If the connection drops during a statement, the driver
        // reports the loss only to the statement's callback.
        if ((error as Partial<QueryError>).fatal === true) loss.report(error as Error);
        throw named(error, what);
      }
    },
  };
}

/** Waits for a callback, but not longer than the deadline. */
async function within<T>(
  { deadlineMs, graceMs }: Required<Pick<SessionOptions, 'deadlineMs' | 'graceMs'>>,
  what: string,
  start: (done: (error: Error | null | undefined, result?: T) => void) => void,
): Promise<T | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<T | undefined>();
  // Node runs overdue timers before it reads sockets, so a response may already be waiting in the
  // socket when this timer fires. Report the timeout from a second timer, which gives Node a chance
  // to read that response first.
  let timer = setTimeout(() => {
    const extraMs = graceMs();
    const message = `${what}: no response within ${deadlineMs + extraMs} ms`;
    timer = setTimeout(() => reject(new DeadlineError(message)), extraMs);
  }, deadlineMs);
  start((error, result) =>
    error === null || error === undefined ? resolve(result) : reject(error),
  );
  try {
    return await promise;
  } finally {
    clearTimeout(timer);
  }
}

function named(error: unknown, what: string): Error {
  if (error instanceof DeadlineError) return error;
  const cause = error as QueryError;
  return new SessionError(`${what}: ${cause.message === '' ? cause.code : cause.message}`, cause);
}

/** MySQL's error number; undefined for any other error. */
export const errnoOf = (error: unknown): number | undefined =>
  error instanceof SessionError ? error.errno : undefined;

/** The name of MySQL's or the system's error; '' for any other error. */
export const codeOf = (error: unknown): string => (error instanceof SessionError ? error.code : '');
