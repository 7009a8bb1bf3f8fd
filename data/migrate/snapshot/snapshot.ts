import { addAbortListener } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { columnsOf } from '../../../common/servers/mysql/columns.ts';
import { Broken, Rejected, Unavailable } from '../errors.ts';
import type { MigrationPosition } from '../position.ts';
import { runningStatements } from '../process-list.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { BEGIN, beginBetweenCommits, beginUnderLock, SHOW_ALL_COLUMNS } from './begin.ts';
import { type Table, tableIds, type TableIds } from './tables.ts';

/**
 * The LOCK TABLES mode for each attempt to start a snapshot; undefined means no locks. Lock-free
 * attempts come first, because locks delay the application's transactions and can make them
 * deadlock victims.
 */
const ATTEMPTS = [
  ...Array.from({ length: 10 }, () => undefined),
  'READ',
  'WRITE',
  'WRITE',
] as const;

/**
 * MySQL errors that mean DDL has dropped or changed a table since the snapshot: ER_BAD_DB_ERROR,
 * ER_NO_SUCH_TABLE, ER_TABLE_DEF_CHANGED.
 */
const CHANGED = new Set([1049, 1146, 1412]);

/**
 * Finds non-DDL queries that are stalled on a metadata lock. The snapshot is allowed to block DDL,
 * but is aborted if application queries queue behind the blocked DDL.
 */
async function stalledQueries(session: MigrationSession): Promise<readonly string[]> {
  const stalled = await runningStatements(
    session,
    ({ state, seconds }) => state === 'Waiting for table metadata lock' && seconds >= 3,
  );
  return stalled.filter(
    (sql) => !/(^|\*\/) *(CREATE|ALTER|DROP|RENAME|TRUNCATE|OPTIMIZE)/i.test(sql),
  );
}

/** The settings of a session that reads whole tables exactly. */
export const READ_SETTINGS = `${SHOW_ALL_COLUMNS}, character_set_results = binary,
  net_write_timeout = 3600, lock_wait_timeout = 3600, group_concat_max_len = 4294967295`;
const RESPONSE_TIMEOUT_MS = 60_000;

/**
 * A consistent snapshot of a server that is in use. Only the tables that are currently being read
 * are locked.
 */
export class Snapshot {
  /** The session that holds the snapshot transaction. */
  readonly reader: MigrationSession;
  /** A session outside the snapshot, which sees the server's current state. */
  readonly #observer: MigrationSession;
  /** Closes both sessions, and rejects their queries. */
  readonly #closed: AbortController;
  #ids: readonly TableIds[] = [];
  #held: readonly Table[] = [];
  #interruption: unknown;

  private constructor(
    reader: MigrationSession,
    observer: MigrationSession,
    closed: AbortController,
    signal: AbortSignal,
  ) {
    this.reader = reader;
    this.#observer = observer;
    this.#closed = closed;
    this.#watch(signal).catch((error: unknown) => {
      this.#interruption = signal.reason ?? error;
      return this[Symbol.asyncDispose]();
    });
  }

  static async connect(server: Server, signal: AbortSignal): Promise<Snapshot> {
    signal.throwIfAborted();
    const closed = new AbortController();
    using _ = addAbortListener(signal, () => closed.abort());
    using sessions = new DisposableStack();
    const reader = sessions.use(await MigrationSession.open(server, closed.signal));
    const observer = sessions.use(await MigrationSession.open(server, closed.signal));
    await observer.query(SHOW_ALL_COLUMNS);
    await reader.query(READ_SETTINGS);
    sessions.move();
    return new Snapshot(reader, observer, closed, signal);
  }

  /** Starts the snapshot immediately. The caller must have stopped all writes. */
  async begin(): Promise<void> {
    await this.reader.query(BEGIN);
    await this.#mark([]);
  }

  /**
   * Starts the snapshot at a known binary log position.
   * @returns the position. The snapshot contains all earlier changes to the databases, and no later
   * ones
   */
  async beginAtPosition(databases: readonly string[]): Promise<MigrationPosition> {
    for (const lock of ATTEMPTS) {
      const idsBefore = await tableIds(this.reader);
      const position = await (lock === undefined
        ? beginBetweenCommits(this.reader)
        : beginUnderLock(this.reader, databases, lock, this.#closed.signal));
      if (position !== undefined) {
        await this.#mark([idsBefore]);
        return position;
      }
      await sleep(lock === undefined ? 50 : 1000, undefined, { signal: this.#closed.signal });
    }
    throw new Unavailable(
      `Cannot take a snapshot of the ${this.reader.server.kind}: long transactions or DDL keep its tables locked`,
    );
  }

  /**
   * Returns a key that identifies a table across snapshots of one server. Two keys are equal only
   * if both the InnoDB table ID and the table name match.
   */
  identity(table: Table): string {
    return table.path + this.#ids.map((ids) => ids(table)).join();
  }

  /**
   * Holds metadata locks on the tables, which blocks DDL while `read` runs.
   * @param read the callback that reads the tables. Its argument lists the tables that it must
   * skip, because DDL has changed them since the snapshot began.
   */
  async holding<T>(tables: readonly Table[], read: (changed: Table[]) => Promise<T>): Promise<T> {
    try {
      const readable: Table[] = [];
      this.#held = readable;
      for (const table of tables) if (await this.#hold(table)) readable.push(table);
      // Compare table IDs, because InnoDB reports no error when another existing table was renamed
      // to this name.
      const now = await tableIds(this.reader);
      const foreign = readable.find((table) => now(table) === undefined);
      if (foreign) throw new Broken(`${foreign.path} is not an InnoDB table. Convert it.`);
      const intact = readable.filter((table) =>
        this.#ids.every((ids) => ids(table) === now(table)),
      );
      const result = await read(tables.filter((table) => !intact.includes(table)));
      await this.reader.query('ROLLBACK TO SAVEPOINT unlocked');
      this.#held = [];
      return result;
    } catch (error) {
      throw this.#interruption ?? error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#closed.signal.aborted) return;
    if (this.#held.length > 0) {
      // Kill the reader, because a table scan continues after its client disconnects.
      const kill = async (): Promise<void> => {
        await this.#observer.query(`KILL ${this.reader.connection.threadId}`);
      };
      await Promise.race([kill().catch(() => undefined), sleep(1000, undefined, { ref: false })]);
    }
    this.#closed.abort();
  }

  async #mark(idsBefore: readonly TableIds[]): Promise<void> {
    this.#ids = [...idsBefore, await tableIds(this.reader)];
    await this.reader.query('SAVEPOINT unlocked');
    if (this.reader.server.kind === 'cluster') await this.reader.confirm();
  }

  async #hold(table: Table): Promise<boolean> {
    try {
      await this.reader.query(`SELECT 1 FROM ${table.path} USE INDEX () LIMIT 1`);
    } catch (error) {
      if (error instanceof Rejected && CHANGED.has(error.errno)) return false;
      throw error;
    }
    // Compare the columns, because InnoDB reports no error if they were renamed after the snapshot.
    const columns = await columnsOf(this.reader, table);
    return isDeepStrictEqual(columns, await columnsOf(this.#observer, table));
  }

  async #watch(signal: AbortSignal): Promise<never> {
    using _aborting = addAbortListener(signal, () => void this[Symbol.asyncDispose]());
    for (;;) {
      await sleep(1000, undefined, { signal: this.#closed.signal });
      using _ = setTimeout(() => this.#closed.abort(), RESPONSE_TIMEOUT_MS);
      const stalled = await stalledQueries(this.#observer);
      const table = this.#held.find(({ name }) => {
        const word = new RegExp(`(?<!\\w)${name.replaceAll(/\W/g, '.')}(?!\\w)`, 'i');
        return stalled.some((statement) => word.test(statement));
      });
      if (table === undefined) continue;
      throw new Unavailable(
        `Stopped reading ${table.path}, because the application was waiting for it behind DDL or LOCK TABLES`,
      );
    }
  }
}
