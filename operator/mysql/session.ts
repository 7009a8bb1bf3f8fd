import { createConnection, type Connection, type QueryError } from 'mysql2';
import { TLS_FILES } from '../../common/deployment/kubernetes.ts';
import type { Endpoint, MemberAddress } from '../../common/mysql/members.ts';
import { cutOff, wasGreeted } from '../../mysql-client/cut-off.ts';
import {
  driverOptions,
  encrypted,
  hasEncrypted,
  hasFallenBack,
  type Encryption,
} from '../../mysql-client/encryption.ts';
import { LATE_LOGIN_MS } from '../../mysql-client/latency.ts';

/**
 * A silent connection is probed after so long, and given up ten seconds later, ms. Else a CLONE,
 * which may take hours, would wait for hours for a machine that has lost its power.
 */
const KEEP_ALIVE_MS = 10_000;

/**
 * Sessions inherit global values, which an administrator may set to suit an application. A row lock
 * that the operator waits for belongs to a hung commit, so that wait must end soon. Its
 * deliberate waits must not fill the slow query log.
 */
const SESSION_SETTINGS = `SET SESSION autocommit = ON, sql_mode = 'STRICT_TRANS_TABLES',
  transaction_isolation = 'REPEATABLE-READ', transaction_read_only = OFF, sql_safe_updates = OFF,
  sql_select_limit = 18446744073709551615, sql_big_selects = ON, max_execution_time = 0,
  innodb_lock_wait_timeout = 2, long_query_time = 3600`;

/** How a session logs in. */
export interface Login {
  readonly user: string;
  readonly password: string;
}

/** There was no answer in time. The statement may still run, so end the session. */
export class DeadlineError extends Error {
  override name = 'DeadlineError';
}

/** What a {@link SessionError} is made of. */
export type FailedQuery = Error & Pick<QueryError, 'code'> & Partial<Pick<QueryError, 'errno'>>;

/**
 * A statement or connection failed. `errno` is MySQL's number; `code` is MySQL's or the system's.
 */
export class SessionError extends Error {
  override name = 'SessionError';
  readonly errno: number | undefined;
  readonly code: string;
  constructor(message: string, cause: FailedQuery) {
    super(message, { cause });
    // Socket and DNS errors have an errno too, which is negative.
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
  /**
   * Runs one statement.
   * @param deadlineMs how long the answer may take, with all earlier statements of the session
   * @returns the rows, if the statement gives any
   * @throws DeadlineError, or SessionError when it failed or the connection is lost
   */
  readonly query: (
    sql: string,
    deadlineMs: number,
    values?: readonly unknown[],
  ) => Promise<readonly Row[]>;
  /** Resolves when the connection is lost or ended. The error says why. */
  readonly lost: Promise<Error>;
  readonly alive: boolean;
  /** Ends it at once, whatever it is doing. */
  readonly end: () => void;
}

/** What {@link openSession} needs. */
export interface SessionOptions {
  readonly member: MemberAddress;
  readonly login: Login;
  /** Which of the member's ports. */
  readonly via: 'admin' | 'clients';
  /** For connecting and logging in. */
  readonly deadlineMs: number;
  /** Extends that timeout, and those of the session's statements. */
  readonly graceMs?: () => number;
}

/**
 * Connects to a member.
 * @throws DeadlineError or SessionError; its `code` is ECONNREFUSED when nothing listens
 */
export type OpenSession = (options: SessionOptions) => Promise<AdminSession>;

/** {@link OpenSession} over the network, without encryption. */
export const openSession: OpenSession = (options) => attempt(options, undefined);

/** {@link OpenSession} over the network. */
export const sessionsWith =
  (encryption: Encryption | undefined): OpenSession =>
  (options) =>
    encrypted(options.member.host, encryption, (used) => attempt(options, used));

/**
 * Whether a member that the operator is connected to must reach another with TLS. The exception
 * needs an operator that allows plaintext, and has accepted it from the other.
 */
const canEncrypt = (one: Endpoint, other: Endpoint): boolean =>
  hasEncrypted(one.host) && !hasFallenBack(other.host);

/** The part of CHANGE REPLICATION SOURCE that says how a replica reaches its source. */
export const replicationTls = (replica: Endpoint, source: Endpoint): string =>
  canEncrypt(replica, source)
    ? `SOURCE_SSL = 1, SOURCE_SSL_CA = '${TLS_FILES.ca}', SOURCE_SSL_VERIFY_SERVER_CERT = 1`
    : 'SOURCE_SSL = 0';

/** The same for the end of CLONE INSTANCE, which asks for the certificate that settings name. */
export const cloneTls = (recipient: Endpoint, donor: Endpoint): string =>
  `REQUIRE ${canEncrypt(recipient, donor) ? 'SSL' : 'NO SSL'}`;

async function attempt(
  { member, login, via, deadlineMs, graceMs = () => 0 }: SessionOptions,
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
    dateStrings: true,
    supportBigNumbers: true,
    ...driverOptions(encryption),
  });
  const lost = watchLoss(connection);
  // A server that has greeted is alive, and a new login would be as slow as this one.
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
  /** Statements without an answer. Once a connection is destroyed, the driver forgets them. */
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
    query: async (sql, deadlineMs, values = []) => {
      const what = `${name}: ${sql.slice(0, 80)}${sql.length > 80 ? '…' : ''}`;
      // The question for the status comes again and again. Prepared, it costs mysqld half as much.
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
        // If the connection is lost during a statement, the driver tells only that statement.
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
  // Node runs overdue timers before it reads sockets. The second timer runs after that.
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
