import { connect } from 'node:net';
import { type Connection, type QueryError, type RowDataPacket, createConnection } from 'mysql2';
import { USERS } from '../../names.ts';
import { Deadline, Semaphore, endOfTurn, unlessAborted } from '../async.ts';
import { DeadlineError, InvalidInput } from '../errors.ts';
import { type Results, type Row, readResults } from '../statements/results.ts';
import { LATE_LOGIN_MS, type Latency } from '../topology/latency.ts';
import { cutOff, wasGreeted } from './cut-off.ts';
import { type Encryption, driverOptions, encrypted } from './encryption.ts';

export type { Results, Row };

/** Where a member listens. */
export interface Member {
  /** Appears in logs and errors. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** A forwarded port to connect to instead. `host` is then only the name in the certificate. */
  readonly via?: { readonly host: string; readonly port: number };
}

/** A member, and the account to log in with. */
export interface Target {
  readonly member: Member;
  readonly user: string;
  readonly password: string;
  /** Default schema. */
  readonly database?: string;
  readonly encryption?: Encryption | undefined;
  /** Server-side timeout for each SELECT, in milliseconds. Default: none. */
  readonly selectMs?: number;
  /** If true, the sessions are read-only, so the server rejects every write. */
  readonly readOnly?: boolean;
  /** If true, the sessions only follow the cluster's state. */
  readonly isProbe?: boolean;
}

const SQL_MODE = [
  'STRICT_ALL_TABLES',
  'NO_ZERO_DATE',
  'NO_ZERO_IN_DATE',
  'ERROR_FOR_DIVISION_BY_ZERO',
  'NO_ENGINE_SUBSTITUTION',
];

const SETTINGS = [
  'autocommit=ON',
  // The same as in the handshake, which `init_connect` may have overridden.
  'NAMES utf8mb4 COLLATE utf8mb4_general_ci',
  'session_track_gtids=OWN_GTID',
  // READ COMMITTED lets a write that has waited for a row lock see what the lock holder committed.
  "transaction_isolation='READ-COMMITTED'",
  "time_zone='+00:00'",
  `sql_mode='${SQL_MODE.join()}'`,
  // In seconds. Lets the server close connections that stay idle after a burst.
  'wait_timeout=120',
  // In seconds. Disconnects a client that freezes while reading a result, so that its transaction
  // does not stay open.
  'net_write_timeout=3',
  // In seconds. Give up on a row lock quickly, because a longer wait means that the lock holder's
  // commit is hanging.
  'innodb_lock_wait_timeout=1',
].join(', ');

const OWN_USERS: ReadonlySet<string> = new Set(Object.values(USERS));

/** Keeps sessions that run no application's statements out of the slow query log. */
const slowLogSetting = ({ isProbe = false, user, database }: Target): string =>
  isProbe || (OWN_USERS.has(user) && !database) ? ', long_query_time=3600' : '';

/**
 * The bytes that precede the SQL text in a query packet: the command byte, and an empty list of
 * query attributes.
 */
const PACKET_HEADER_BYTES = 3;

/** One connection to one member. */
export class Session {
  readonly #connection: Connection;
  #lost = false;
  #maxPacketBytes = Infinity;
  #id = 0;
  /** The server's Unix time in milliseconds, minus `performance.now()`. */
  #clockOffsetMs = 0;

  private constructor(target: Target) {
    this.#connection = connectTo(target);
  }

  /**
   * Connects and logs in.
   * @param onLost called once when the connection is lost, but not after {@link destroy}
   * @param lateMs how long the login may continue after the signal aborts, provided that the server
   * has sent its greeting
   * @throws the driver's error, or the signal's reason
   */
  static open(
    target: Target,
    signal: AbortSignal,
    onLost: (session: Session) => void,
    lateMs = 0,
  ): Promise<Session> {
    return encrypted(target.member.host, target.encryption, (encryption) =>
      Session.#attempt({ ...target, encryption }, signal, onLost, lateMs),
    );
  }

  static async #attempt(
    target: Target,
    signal: AbortSignal,
    onLost: (session: Session) => void,
    lateMs: number,
  ): Promise<Session> {
    const session = new Session(target);
    const end = (): void => {
      if (session.#lost) return;
      session.#lost = true;
      onLost(session);
    };
    session.#connection.on('error', end).on('end', end);
    try {
      const { selectMs = 0, readOnly = false } = target;
      const sql = `SET SESSION ${SETTINGS}, max_execution_time=${selectMs},
        transaction_read_only=${Number(readOnly)}${slowLogSetting(target)};
        SELECT @@max_allowed_packet AS bytes, CONNECTION_ID() AS id,
          UNIX_TIMESTAMP(SYSDATE(6)) AS seconds`;
      const sent = session.send(sql);
      const { sets } = await unlessAborted(sent, signal).catch((error: unknown) => {
        if (lateMs === 0 || !wasGreeted(session.#connection)) throw error;
        return unlessAborted(sent, AbortSignal.timeout(lateMs));
      });
      const { bytes, id, seconds } = sets[0]?.[0] ?? {};
      session.#maxPacketBytes = Number(bytes);
      session.#id = Number(id);
      session.#clockOffsetMs = Number(seconds) * 1000 - performance.now();
      return session;
    } catch (error) {
      session.destroy();
      throw error;
    }
  }

  /** The server's ID for this connection. */
  get id(): number {
    return this.#id;
  }

  /**
   * Converts a time of `performance.now()` to the server's Unix time in seconds. The clocks were
   * compared at login, so they need not agree. The result is early by that response's delay.
   */
  serverTime(ms: number): number {
    return (ms + this.#clockOffsetMs) / 1000;
  }

  /** Whether the connection is lost or closed. */
  get lost(): boolean {
    return this.#lost;
  }

  /**
   * Sends one packet of one or more statements, and reads all results. Values for `?` are escaped
   * on the client, because MySQL cannot prepare several statements at once. After {@link destroy}
   * the promise never settles, so wrap it in {@link unlessAborted}.
   * @throws InvalidInput or the driver's error. If a statement fails, the earlier statements have
   * already run
   */
  async send(sql: string, values: readonly unknown[] = []): Promise<Results> {
    const packet = this.#format(sql, values);
    const results = await new Promise<Results>((resolve, reject) => {
      const done = (error: QueryError | null, result: unknown, fields: unknown): void => {
        if (error === null) resolve(readResults(result, fields));
        else reject(error);
      };
      this.#connection.query(packet, done);
    });
    await endOfTurn();
    return results;
  }

  /**
   * Fills in the placeholders and checks the size. The server would close the connection on an
   * oversized packet, which looks like a crash.
   */
  #format(sql: string, values: readonly unknown[]): string {
    let packet: string;
    try {
      packet = this.#connection.format(sql, [...values]);
    } catch (cause) {
      throw cause instanceof InvalidInput ? cause : new InvalidInput(String(cause), { cause });
    }
    const bytes = Buffer.byteLength(packet) + PACKET_HEADER_BYTES;
    if (bytes < this.#maxPacketBytes) return packet;
    throw new InvalidInput(
      `The statement has ${bytes} bytes, but MySQL's max_allowed_packet is ` +
        `${this.#maxPacketBytes}. Split it into smaller ones`,
    );
  }

  /**
   * Runs a frequently repeated query as a prepared statement, which halves its cost.
   * @returns the first row. After {@link destroy} the promise never settles
   * @throws the driver's error
   */
  ask(sql: string): Promise<Row | undefined> {
    return new Promise((resolve, reject) => {
      this.#connection.execute<RowDataPacket[]>(sql, (error, rows) => {
        if (error === null) resolve(rows[0]);
        else reject(error);
      });
    });
  }

  /** Closes the connection immediately. The server may still execute statements already sent. */
  destroy(): void {
    this.#lost = true;
    cutOff(this.#connection);
  }
}

const connectTo = ({ member, user, password, database, encryption }: Target): Connection =>
  createConnection({
    host: member.host,
    port: member.port,
    ...(member.via && { stream: connect({ ...member.via, noDelay: true }) }),
    user,
    password,
    ...(database && { database }),
    ...driverOptions(encryption),
    multipleStatements: true,
    charset: 'utf8mb4',
    timezone: 'Z',
    dateStrings: true,
    jsonStrings: true,
    supportBigNumbers: true,
    flags: ['-LOCAL_FILES', '-FOUND_ROWS'],
    // The caller's signal limits the attempt, so the driver's own timeout must not expire first.
    connectTimeout: 60_000,
    // TCP keepalive closes an idle connection to a dead machine after 15 s. Otherwise a later
    // statement would hang on that connection.
    enableKeepAlive: true,
    keepAliveInitialDelay: 5000,
  });

/** Timeout and cancellation for one round trip. */
export interface RunOptions {
  /**
   * Timeout in milliseconds, including the wait for a connection. When it expires, the connection
   * is closed.
   */
  readonly deadlineMs: number;
  /** On abort, the connection is closed and the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** A connection pool for one member. */
export interface MemberPool {
  readonly member: Member;
  /**
   * Sends one packet (statements separated by `;`, `?` for values) and reads all its results. After
   * any error the connection is closed, which rolls back an open transaction.
   * @throws the driver's error (`errno`, `code`), DeadlineError, or the signal's reason
   */
  run(sql: string, values: readonly unknown[], options: RunOptions): Promise<Results>;
  /** Like {@link run}, for work that needs several round trips on one connection. */
  lend<T>(options: RunOptions, work: (session: Pick<Session, 'send'>) => Promise<T>): Promise<T>;
}

export interface PoolOptions {
  /** Maximum number of connections. Further callers wait for a free one until their timeout. */
  readonly size: number;
  /**
   * Called when the server closes an idle connection. This is often the first sign of a server
   * crash.
   */
  readonly onLost?: () => void;
  /** Adds an allowance for network latency to each `deadlineMs`. */
  readonly latency?: Latency;
  /** Called with the duration of each successful login. */
  readonly onLogin?: (ms: number) => void;
}

/** Timeout of a login, so that a dead connection does not use up a caller's long timeout. */
const LOGIN_MS = 3000;

/** A connection pool that reuses connections in LIFO order, so that surplus ones can time out. */
export class Pool implements MemberPool {
  #target: Target;
  readonly #options: PoolOptions;
  readonly #places: Semaphore;
  #idle: Session[] = [];
  #closed = false;
  #size: number;
  /** The number of connections that are in use or being opened. */
  #busy = 0;

  constructor(target: Target, options: PoolOptions) {
    this.#target = target;
    this.#options = options;
    this.#size = options.size;
    this.#places = new Semaphore(options.size);
  }

  get member(): Member {
    return this.#target.member;
  }

  run(sql: string, values: readonly unknown[], options: RunOptions): Promise<Results> {
    return this.lend(options, (session) => session.send(sql, values));
  }

  async lend<T>(
    { deadlineMs, signal }: RunOptions,
    work: (session: Session) => Promise<T>,
  ): Promise<T> {
    const graceMs = this.#options.latency?.graceMs ?? 0;
    using deadline = statementDeadline(this.member, deadlineMs + graceMs, signal);
    return await this.use(deadline.signal, work);
  }

  /**
   * Lends a connection for several round trips. When `work` fails or the signal is aborted, the
   * connection is closed.
   */
  async use<T>(signal: AbortSignal, work: (session: Session) => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    await this.#places.acquire(signal);
    this.#busy += 1;
    const session = this.#idle.pop() ?? (await this.#open(signal));
    try {
      return await unlessAborted(work(session), signal);
    } catch (error) {
      session.destroy();
      throw error;
    } finally {
      this.#release(session);
    }
  }

  /**
   * Opens a connection. If the caller aborts, the login continues and the connection joins the
   * pool. This saves the next caller from starting another slow login.
   */
  async #open(caller: AbortSignal): Promise<Session> {
    const graceMs = this.#options.latency?.graceMs ?? 0;
    using deadline = statementDeadline(this.member, LOGIN_MS + graceMs, caller);
    const { signal } = deadline;
    const startedAt = performance.now();
    const login = Session.open(this.#target, signal, (lost) => this.#onLost(lost), LATE_LOGIN_MS);
    const settled = login.catch(() => undefined);
    void settled.then(
      (session) => session && this.#options.onLogin?.(performance.now() - startedAt),
    );
    try {
      return await unlessAborted(login, signal);
    } catch (error) {
      void settled.then((session) => this.#release(session));
      throw error;
    }
  }

  #release(session: Session | undefined): void {
    if (session?.lost === false) {
      if (this.#closed || this.#busy + this.#idle.length > this.#size) session.destroy();
      else this.#idle.push(session);
    }
    this.#busy -= 1;
    this.#places.release();
  }

  /** Sets the password for new connections. Open connections are unaffected. */
  setPassword(password: string): void {
    this.#target = { ...this.#target, password };
  }

  /**
   * Changes the pool size. Surplus connections are closed once they are idle, never during a query.
   */
  resize(size: number): void {
    this.#size = size;
    this.#places.resize(size);
    const surplus = Math.max(0, this.#busy + this.#idle.length - size);
    for (const session of this.#idle.splice(0, surplus)) session.destroy();
  }

  /** Closes idle connections now, and the others when their round trip ends. */
  close(): void {
    this.#closed = true;
    for (const session of this.#idle) session.destroy();
    this.#idle = [];
  }

  #onLost(session: Session): void {
    const wasIdle = this.#idle.includes(session);
    this.#idle = this.#idle.filter((other) => other !== session);
    if (wasIdle) this.#options.onLost?.();
  }
}

/** Creates the timeout for statements on a member. It aborts with a DeadlineError. */
export const statementDeadline = ({ name }: Member, ms: number, signal?: AbortSignal): Deadline =>
  new Deadline(ms, () => new DeadlineError(`A statement on ${name}`, ms), signal);
