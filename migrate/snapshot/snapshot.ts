import { addAbortListener } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Broken, Rejected, Unavailable } from '../errors.ts';
import type { MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { BEGIN, beginBetweenCommits, beginUnderLock, SHOW_ALL_COLUMNS } from './begin.ts';
import { columnsOf, type Table, tableIds, type TableIds } from './tables.ts';

/**
 * The LOCK TABLES mode for each attempt to start a snapshot; undefined means no locks. Lock-free
 * attempts come first, because locks delay the application and can make it a deadlock victim.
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
 * Finds non-DDL queries stalled on a metadata lock. It is acceptable for the snapshot to block DDL,
 * but it is aborted if application queries queue behind that DDL.
 */
const STALLED = `SELECT LEFT(INFO, 2000) AS statement FROM information_schema.PROCESSLIST
  WHERE STATE = 'Waiting for table metadata lock' AND TIME >= 3
    AND LEFT(INFO, 1000) NOT REGEXP '(^|[*]/) *(CREATE|ALTER|DROP|RENAME|TRUNCATE|OPTIMIZE)'`;
const RESPONSE_TIMEOUT_MS = 60_000;

/** A consistent read of a server that is in use. It locks only the tables that it is reading. */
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
    await reader.query(`${SHOW_ALL_COLUMNS}, character_set_results = binary,
      net_write_timeout = 3600, lock_wait_timeout = 3600, group_concat_max_len = 4294967295`);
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
   * @returns that position. The snapshot contains exactly the changes to the databases before it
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
   * Returns a key that matches across two snapshots of a server only for the same InnoDB table with
   * the same name.
   */
  identity(table: Table): string {
    return table.path + this.#ids.map((ids) => ids(table)).join();
  }

  /**
   * Holds metadata locks on the tables, blocking DDL while `read` runs.
   * @param read receives the tables that DDL has changed since the snapshot, and must not read them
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
      const stalled = await this.#observer.query<{ statement: string }>(STALLED);
      const table = this.#held.find(({ name }) => {
        const word = new RegExp(`(?<!\\w)${name.replaceAll(/\W/g, '.')}(?!\\w)`, 'i');
        return stalled.some(({ statement }) => word.test(statement));
      });
      if (table === undefined) continue;
      throw new Unavailable(
        `Stopped reading ${table.path}, because the application was waiting for it behind DDL or LOCK TABLES`,
      );
    }
  }
}
