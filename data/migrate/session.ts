import type { Socket } from 'node:net';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { driverOptions, NO_TLS } from '../../common/mysql-client/connections/encryption.ts';
import type { DriverError } from '../../common/mysql-client/errors.ts';
import { openBinaryConnection } from '../../common/mysql/binary-connection.ts';
import { RETRYABLE, UNAVAILABLE_ERRORS } from '../../common/mysql/retryable-errors.ts';
import { bytesOf, textOf } from '../../common/sql/latin1.ts';
import { Rejected, Unavailable } from './errors.ts';
import type { Access, Server } from './server.ts';

const CONNECT_TIMEOUT_MS = 5000;

/**
 * Sets the session variables that a migration relies on, whatever the server's global values are.
 * Newer variables are in a versioned comment, so the SET succeeds even on a server that is too old
 * to migrate.
 */
export const SESSION_DEFAULTS = `SET NAMES utf8mb4, autocommit = ON, completion_type = NO_CHAIN,
  sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION', time_zone = '+00:00',
  sql_select_limit = 18446744073709551615, sql_safe_updates = OFF, sql_big_selects = ON,
  sql_quote_show_create = ON, wait_timeout = 604800 /*!80003 , max_execution_time = 0,
  transaction_isolation = 'REPEATABLE-READ', information_schema_stats_expiry = 0 */`;

/**
 * The prefix of a named lock, whose full name ends with the connection ID. A migration session
 * holds this lock so that it can be distinguished from application sessions.
 */
export const OWN_SESSION_LOCK = 'holdfast.session.';

const TRANSIENT = new Set<number>([...UNAVAILABLE_ERRORS, RETRYABLE.deadlock]);

/**
 * Describes a connection error, omitting driver internals and Node's advice about options that have
 * no effect here.
 */
function connectionFailure({ code, message }: DriverError): string {
  if (/in closed state|^Connection lost|ECONNRESET|EPIPE|socket has been ended/.test(message))
    return 'the connection was lost';
  // Fall back to the error code, because Node's connection error has no message if the host has
  // several addresses.
  return message.replace(/;[^;]*--use-system-ca.*/, '') || String(code);
}

/**
 * Converts a driver error. The original error is not kept as `cause`, because it contains the SQL
 * text.
 */
export function translated({ kind }: Server, error: unknown): Rejected | Unavailable {
  const { errno = 0, message: text } = error as DriverError;
  const message = errno < 1000 ? connectionFailure(error as DriverError) : text;
  return errno < 1000 || TRANSIENT.has(errno)
    ? new Unavailable(`The ${kind} is unavailable: ${textOf(message)}`)
    : new Rejected(errno, `The ${kind} reports: ${textOf(message)}`);
}

/**
 * A MySQL connection to the migration's source or to the cluster. Methods throw Rejected (an SQL
 * error) or Unavailable (retryable).
 */
export class MigrationSession {
  readonly server: Server;
  /** The underlying connection, exposed for streaming results. */
  readonly connection: Connection;
  readonly #socket: Socket;

  private constructor(server: Server, connection: Connection, socket: Socket) {
    this.server = server;
    this.connection = connection;
    this.#socket = socket;
  }

  /**
   * Connects to a server and logs in.
   * @param signal closes the connection when aborted. Otherwise, a frozen server would keep the
   * connection open forever
   */
  static async open(server: Server, signal: AbortSignal): Promise<MigrationSession> {
    signal.throwIfAborted();
    const access = await server.access();
    if (access === undefined) throw new Unavailable('The cluster has no primary');
    return MigrationSession.#logIn(server, access, signal);
  }

  static async #logIn(
    server: Server,
    access: Access,
    signal: AbortSignal,
  ): Promise<MigrationSession> {
    const stream = access.connect(signal).setNoDelay().setKeepAlive(true, 5000);
    // Time the whole login here, because the driver's connect timeout ends when the first byte
    // arrives.
    const timer = setTimeout(
      () =>
        stream.destroy(new Error(`no MySQL login completed within ${CONNECT_TIMEOUT_MS / 1000} s`)),
      CONNECT_TIMEOUT_MS,
    );
    try {
      const connection = await openBinaryConnection({
        ...access.login,
        stream,
        connectTimeout: 0,
        typeCast: (field) => field.string('utf8'),
      });
      const session = new MigrationSession(server, connection, stream);
      await connection.query(SESSION_DEFAULTS);
      if (server.kind === 'source')
        await connection.query(`DO GET_LOCK(CONCAT('${OWN_SESSION_LOCK}', CONNECTION_ID()), 0)`);
      return session;
    } catch (error) {
      stream.destroy();
      if (!access.isTlsOptional || (error as DriverError).code !== NO_TLS)
        throw translated(server, error);
    } finally {
      clearTimeout(timer);
    }
    const { ssl: _, ...login } = access.login;
    return MigrationSession.#logIn(
      server,
      { ...access, login: { ...login, ...driverOptions(undefined) } },
      signal,
    );
  }

  /**
   * Runs a statement.
   * @returns the rows, if there are any. Each value is text or null
   */
  async query<Row = Record<string, string>>(sql: string): Promise<readonly Row[]> {
    const rows = await this.#send(bytesOf(sql));
    return Array.isArray(rows) ? (rows as Row[]) : [];
  }

  /**
   * Runs a query for a single value.
   * @returns the first column of the first row, or undefined if that column is NULL or there are no
   * rows
   */
  async value(sql: string): Promise<string | undefined> {
    const [row = {}] = await this.query<Record<string, string | null>>(sql);
    return Object.values(row)[0] ?? undefined;
  }

  /**
   * Sends a statement without re-encoding it.
   * @param bytes the statement as latin1, one character per byte
   */
  async execute(bytes: string): Promise<ResultSetHeader> {
    return (await this.#send(bytes)) as ResultSetHeader;
  }

  /**
   * Prepares a statement, and discards it without executing it.
   * @param bytes the statement as latin1, one character per byte
   * @returns MySQL's error, if any, without its message, which can quote the statement's values
   */
  async tryPrepare(bytes: string): Promise<{ errno: number; code: string } | undefined> {
    try {
      await this.connection.prepare(bytes);
      this.connection.unprepare(bytes);
      return undefined;
    } catch (error) {
      const { errno = 0, code = '' } = error as DriverError;
      if (errno < 1000) throw translated(this.server, error);
      return { errno, code };
    }
  }

  /**
   * Confirms that this session's reads and commits so far will survive a failover, by checking that
   * the server is still writable. A demoted primary can report unreplicated commits as successful
   * to privileged sessions. That happens only after `offline_mode` is set, so this check detects
   * it.
   */
  async confirm(): Promise<void> {
    const isClosed = await this.value('SELECT @@global.read_only OR @@global.offline_mode');
    if (isClosed !== '0') throw new Unavailable(`The ${this.server.kind} is read-only`);
  }

  [Symbol.dispose](): void {
    // Destroy the socket directly, because the driver's destroy() would leave a pending query's
    // promise unsettled.
    this.#socket.destroy();
  }

  async #send(bytes: string): Promise<unknown> {
    try {
      return (await this.connection.query(bytes))[0];
    } catch (error) {
      throw translated(this.server, error);
    }
  }
}
