/*
 * The Node.js client for a holdfast cluster. It follows the primary through failovers, applies each
 * write exactly once, and reads from replicas with read-your-writes consistency.
 *
 * - topology.ts, status.ts, roles.ts: poll the members to find the primary
 * - epoch-lease.ts: proves that the primary has not been replaced
 * - retry.ts, once.ts: retry writes under an idempotency key
 * - admission.ts, watchdog.ts: start an attempt only if it is needed, and wait while it runs
 * - insert.ts, transaction.ts: batched inserts and interactive transactions
 * - read-routing.ts: chooses the member for a read
 * - connections.ts: sessions and connection pools
 * - migrate.ts: schema migrations
 */
import { Deadline, systemClock, unlessAborted } from './async.ts';
import type { Member, Row } from './connections/connections.ts';
import { type Encryption, encryptionBy } from './connections/encryption.ts';
import { ClientClosed, InvalidInput, Unavailable, Unconfirmed } from './errors.ts';
import { type Log, SILENT } from './log.ts';
import { type MigrateOptions, type Migration, isMigrated, migrate } from './migrate.ts';
import { checkStatements } from './statements/statements.ts';
import { toParameters, toRow } from './statements/values.ts';
import { EpochLeases } from './topology/epoch-leases.ts';
import { LOWEST, comparePositions } from './topology/position.ts';
import { type Question, Reader } from './topology/read-routing.ts';
import { READ_MS, type Topology, WatchedTopology } from './topology/topology.ts';
import { Inserts } from './writes/insert.ts';
import {
  type Returning,
  type Written,
  claim,
  CONFIRMING_COMMIT,
  purgeKeys,
  toJsonObject,
} from './writes/once.ts';
import { type Call, MAX_TIMER_MS, type WriteEvents, Writer } from './writes/retry.ts';
import { type Transaction, runTransaction } from './writes/transaction.ts';

export interface ClientOptions {
  /** All members of the cluster, as `host:port` or as objects with a name for the log. */
  readonly members: readonly (string | Member)[];
  readonly user: string;
  readonly password: string;
  readonly database: string;
  /** The CA certificate (PEM) that verifies the members. Requires TLS. Default: no TLS. */
  readonly ca?: string;
  /** Maximum connections per pool. Each member has a read and a write pool. Default: 10. */
  readonly poolSize?: number;
  /**
   * Shrinks the pools so that all clients with this account together use at most 80% of a member's
   * `max_connections`. Default: false.
   */
  readonly shareConnections?: boolean;
  /** Timeout of a call without an `AbortSignal`, in milliseconds. Default: 10,000. */
  readonly deadlineMs?: number;
  /** Retention of idempotency keys, in hours. Default: 24. */
  readonly keepKeysHours?: number;
  /** A logger such as pino. Default: no logging. */
  readonly log?: Log;
  /** Callbacks for metrics. */
  readonly events?: WriteEvents & {
    /** Called when the primary has changed. */
    readonly failover?: () => void;
  };
}

export interface ReadOptions {
  /** Cancels the call, which then rejects with the signal's reason. Replaces `deadlineMs`. */
  readonly signal?: AbortSignal;
}

export interface WriteOptions extends ReadOptions {
  /**
   * The time after which the write is neither started nor committed, on the clock of
   * `performance.now()`. Replaces `deadlineMs`. If `signal` aborts earlier, a `write` or `insert` that
   * was already sent runs on until this time, and a retry with the same key waits for its result.
   */
  readonly deadline?: number;
  /**
   * The idempotency key, which must not be blank. A write with this key is applied once, even if
   * other processes retry the write. Every retry returns the first result.
   */
  readonly once?: string;
  /**
   * An alternative spelling of the idempotency key `once`. Use it when an earlier attempt of this
   * write might have sent the key in another format, such as with quotes. Both keys are stored
   * atomically. If either is already stored, the write is treated as a retry and is not applied
   * again.
   */
  readonly alias?: string;
  /**
   * Set this if an earlier call with the same idempotency key may have succeeded. The key is then
   * looked up first, so that the statements do not run again, and a duplicate insert does not fail
   * its batch. The option does not change the result.
   */
  readonly isRetry?: boolean;
  /**
   * The fingerprint of the write, as JSON. Reusing an idempotency key with a different fingerprint
   * fails with {@link KeyReused}. Default: the statements and their values; null for a transaction.
   */
  readonly request?: unknown;
  /**
   * SQL expressions that form the result, evaluated after the statements. For an insert they refer
   * to the new row. Default: {@link Changed}, or the new row's `id`.
   */
  readonly returning?: Returning;
}

export interface InsertOptions extends WriteOptions {
  /**
   * SQL statements that check a precondition before the insert, in the same transaction. They must
   * have no placeholders or result sets. If one raises an error, the insert fails. The exception is
   * a retry whose idempotency key is already stored, which returns the original result.
   */
  readonly guard?: string;
}

/** The number of changed rows, and the first generated AUTO_INCREMENT value. */
export interface Changed {
  readonly affectedRows: number;
  readonly insertId: number;
}

const CHANGED = { affectedRows: 'ROW_COUNT()', insertId: 'LAST_INSERT_ID()' };

/**
 * Connects to a cluster of one primary and its replicas, and follows the primary through failovers.
 * Returns immediately: calls wait until a member is reachable.
 * @throws InvalidInput for an invalid option
 */
export const connect = (options: ClientOptions): Client => new Client(options);

/** The default of `deadlineMs`. */
const DEADLINE_MS = 10_000;
/** Delay before a read is retried when no member has responded, in milliseconds. */
const READ_PAUSE_MS = 50;

/** Reads from any member that is up to date, and writes to the primary, each write exactly once. */
export class Client {
  /** The current primary and its replicas. */
  readonly topology: Topology & Pick<WatchedTopology, 'stop' | 'lastError'>;
  /**
   * The lower-level read API, which also returns the replication position at which the rows were
   * read.
   */
  readonly reader: Reader;
  readonly #options: ClientOptions;
  readonly #encryption: Encryption | undefined;
  readonly #log: Log;
  readonly #epochLeases: EpochLeases;
  readonly #writer: Writer;
  readonly #inserts: Inserts;
  readonly #closing = new AbortController();
  readonly #purge: Promise<void>;
  #seen = LOWEST;

  constructor(options: ClientOptions) {
    checkOptions(options);
    const { members, user, password, database, ca = '' } = options;
    const { poolSize = 10, shareConnections = false, log = SILENT, events = {} } = options;
    this.#encryption = encryptionBy(ca);
    const account = { user, password, database, encryption: this.#encryption };
    const targets = members.map((member) => ({ member: toMember(member), ...account }));
    const topology = new WatchedTopology({
      targets,
      poolSize,
      shareConnections,
      log,
      ...(events.failover && { onFailover: events.failover }),
    });
    this.topology = topology;
    this.reader = new Reader(topology, systemClock, log);
    this.#options = options;
    this.#log = log;
    this.#epochLeases = new EpochLeases(topology, targets, CONFIRMING_COMMIT);
    this.#writer = new Writer({ topology, log, events });
    this.#inserts = new Inserts(this.#writer);
    const { keepKeysHours: keepHours = 24 } = options;
    this.#purge = purgeKeys({ topology, keepHours, log, signal: this.#closing.signal });
  }

  /**
   * Reads rows, with read-your-writes consistency for this client. Writes of other clients appear
   * after the replication lag, usually some milliseconds.
   * @throws InvalidInput for a write statement or an invalid value; the driver's error for invalid
   *   SQL; Unavailable when no member responds in time
   */
  async read<R extends object = Row>(
    sql: string,
    values: readonly unknown[] = [],
    options: ReadOptions = {},
  ): Promise<readonly R[]> {
    checkStatements(sql, 'read');
    const parameters = toParameters(values);
    let cause: unknown;
    using deadline = this.#deadline(
      (seconds) =>
        new Unavailable(`No member responded to the read within ${seconds} s`, {
          cause: cause ?? this.topology.lastError,
        }),
    );
    const { signal = deadline.signal } = options;
    while (true) {
      const rows = await unlessAborted(
        this.#readOnce({ sql, values: parameters, signal }),
        signal,
      ).catch((error: unknown) => {
        signal.throwIfAborted();
        if (!(error instanceof Unavailable)) throw error;
        cause = error.cause instanceof AggregateError ? error.cause.errors.at(-1) : error;
      });
      if (rows !== undefined) return rows as readonly R[];
      await systemClock.sleep(READ_PAUSE_MS, signal);
    }
  }

  /**
   * Executes one or more statements as one transaction, sent to the primary in one packet.
   * @throws the driver's error if MySQL refuses the statements
   * @throws InvalidInput if an argument is invalid
   * @throws KeyReused if the idempotency key was used for a different write
   * @throws Unconfirmed if the outcome of the write is unknown
   */
  async write<T = Changed>(
    sql: string,
    values: readonly unknown[] = [],
    options: WriteOptions = {},
  ): Promise<Written<T>> {
    const { once, request = [sql, values], returning = CHANGED } = options;
    checkStatements(sql, 'write');
    const write = {
      sql,
      values: toParameters(values),
      result: toJsonObject(returning),
      isRetry: options.isRetry === true,
      claim: claim(once, request, options.alias),
    };
    return this.#confirmed(options, (call) =>
      this.#writer.untilDone((attempt) => this.#writer.execute<T>(write, attempt), call),
    );
  }

  /**
   * Inserts a row into `table` or `database.table`. Object and array values are stored as JSON.
   * Concurrent inserts are batched into one transaction if MySQL generates their primary keys.
   * Under load, batching is more than twice as fast as {@link write}.
   * @throws the same errors as {@link write}
   */
  async insert<T = { readonly id: number }>(
    table: string,
    row: object,
    options: InsertOptions = {},
  ): Promise<Written<T>> {
    const { once, request = [table, row], returning, guard } = options;
    if (guard !== undefined) checkStatements(guard, 'write');
    const insert = {
      table,
      row: toRow(row),
      returning,
      guard,
      isRetry: options.isRetry === true,
      claim: claim(once, request, options.alias),
    };
    return this.#confirmed(
      options,
      (call) => this.#inserts.insert(insert, call) as Promise<Written<T>>,
    );
  }

  /**
   * Runs `work` in a transaction. After a failover, `work` may run again, so it must have no side
   * effects except through `tx`.
   * @returns what `work` returned, after a round trip through JSON
   * @throws the error that `work` threw, after a rollback
   * @throws InvalidInput, after a rollback, if JSON cannot represent the result, such as a BigInt
   * @throws KeyReused if the idempotency key was used for a different write
   * @throws Unconfirmed if the outcome of the transaction is unknown
   */
  async transaction<T>(
    work: (tx: Transaction) => Promise<T>,
    options: Omit<WriteOptions, 'returning'> = {},
  ): Promise<Written<T>> {
    const { once, request = null } = options;
    const named = { work, claim: claim(once, request, options.alias) };
    return this.#confirmed(options, (call) =>
      this.#writer.untilDone(
        (attempt) =>
          runTransaction(this.#writer, named, attempt, this.#epochLeases.of(attempt.primary)),
        call,
      ),
    );
  }

  /**
   * Applies pending schema migrations, and creates the client's own table and procedure.
   * @param options.account an account with DDL privileges
   * @throws MigrationFailed that names the migration, or the signal's reason if the call is aborted
   */
  migrate(
    migrations: readonly Migration[],
    options: Pick<MigrateOptions, 'account' | 'signal'>,
  ): Promise<void> {
    const { account, signal } = options;
    return migrate(migrations, {
      writer: this.#writer,
      log: this.#log,
      signal,
      account: { ...account, encryption: this.#encryption },
    });
  }

  /**
   * Whether all migrations are applied. Needs only the SELECT privilege.
   * @returns undefined when no primary responds within one second
   */
  isMigrated(migrations: readonly Migration[]): Promise<boolean | undefined> {
    return isMigrated(migrations, this.topology);
  }

  /** Closes all connections. Calls in flight fail, so await them first. */
  async close(): Promise<void> {
    this.#closing.abort(new ClientClosed());
    this.#epochLeases.close();
    await Promise.all([this.topology.stop(), this.#purge]);
  }

  /** @throws Unavailable if no member responds, or only a primary that may have been replaced */
  async #readOnce(query: Question): Promise<readonly Row[]> {
    await this.topology.refresh();
    const primary = this.topology.primary();
    const confirm = async (): Promise<void> => {
      if (primary && !(await this.#epochLeases.of(primary).cover(performance.now(), READ_MS)))
        throw new Unavailable(
          'No replica has confirmed the primary. Check that `members` lists the replicas, and that they are reachable',
        );
    };
    const { rows, source } = await this.reader
      .upTo(this.#seen, query)
      .catch(async (error: unknown) => {
        // An SQL error can depend on the data too.
        if (!(error instanceof Unavailable)) await confirm();
        throw error;
      });
    if (source === 'primary') await confirm();
    return rows;
  }

  /** Runs a write within the caller's limits, or the client's default timeout if there are none. */
  async #confirmed<T>(
    { signal, deadline: given }: Pick<WriteOptions, 'signal' | 'deadline'>,
    work: (call: Call) => Promise<Written<T>>,
  ): Promise<Written<T>> {
    this.#closing.signal.throwIfAborted();
    const now = performance.now();
    if (given !== undefined && !(typeof given === 'number' && given - now <= MAX_TIMER_MS))
      throw new InvalidInput(
        `deadline: expected a time such as performance.now() + 5000, not ${String(given)}`,
      );
    const { deadlineMs = DEADLINE_MS } = this.#options;
    const deadline = given ?? (signal === undefined ? now + deadlineMs : Infinity);
    const timeoutMs = Math.min(deadline - now, MAX_TIMER_MS);
    const toError = (): Error =>
      new Unconfirmed(Math.max(0, Math.round(timeoutMs)) / 1000, {
        cause: this.topology.lastError,
      });
    using limit = new Deadline(timeoutMs, toError, signal);
    const written = await work({ signal: limit.signal, deadline });
    if (comparePositions(written.position, this.#seen) > 0) this.#seen = written.position;
    return written;
  }

  #deadline(toError: (seconds: number) => Error): Deadline {
    this.#closing.signal.throwIfAborted();
    const { deadlineMs = DEADLINE_MS } = this.#options;
    return new Deadline(deadlineMs, () => toError(deadlineMs / 1000));
  }
}

function checkOptions(options: ClientOptions): void {
  const { members, poolSize, deadlineMs, keepKeysHours } = options;
  if (members.length === 0) throw new InvalidInput('members: expected at least one host:port');
  for (const [name, value] of Object.entries({ poolSize, deadlineMs, keepKeysHours })) {
    if (value !== undefined && !(value > 0 && value <= MAX_TIMER_MS))
      throw new InvalidInput(
        `${name}: expected a number above 0 and up to ${MAX_TIMER_MS}, not ${value}`,
      );
  }
}

function toMember(member: string | Member): Member {
  if (typeof member !== 'string') return member;
  const [, host, port] = /^(.+):(\d+)$/.exec(member) ?? [];
  if (host === undefined)
    throw new InvalidInput(`members: expected host:port, not ${JSON.stringify(member)}`);
  return { name: member, host, port: Number(port) };
}
