import { escapeId, raw } from 'mysql2';
import { quoted } from '../../sql/quote.ts';
import { unlessAborted } from '../async.ts';
import { type DriverError, KEY_DELETED, AttemptAbandoned, classify, isRefusal } from '../errors.ts';
import { fromJson } from '../statements/values.ts';
import type { Primary } from '../topology/topology.ts';
import { lockOf } from './admission.ts';
import { type BatchPace, Batches } from './batches.ts';
import { withKeylessResult } from './keyless.ts';
import {
  type Claim,
  type Returning,
  type Written,
  commitOnce,
  keysOf,
  toJsonObject,
} from './once.ts';
import type { Attempt, Call, Write, Writer } from './retry.ts';
import {
  type Column,
  type TableKey,
  describeTable,
  generatedColumn,
  rowNotFound,
  toTableKey,
  whereInserted,
} from './table-key.ts';

const PACE: BatchPace = { size: 64, slowMs: 200, gatherMs: 40 };

/** How long inserts bypass batching after a slow batch, in which their delays would add up. */
const UNBATCHED_MS = 2000;

/** Timeout for reading a table's definition, which concurrent inserts share. */
const DESCRIBE_MS = 10_000;

/**
 * The value of the AUTO_INCREMENT column in a batch. It is evaluated before its row, and makes a slow
 * batch fail there. KILL would not do: it is refused while a trigger of another account runs.
 */
const NEXT_ID = raw("IF(SYSDATE(3) < NOW(3) + INTERVAL 1 SECOND, NULL, 'slow batch')");
/** A large batch has {@link NEXT_ID} only in every eighth row, because it costs a tenth of a row. */
const idAt = (place: number): unknown => (place < 8 || place % 8 === 0 ? NEXT_ID : null);

const ER_DUP_ENTRY = 1062;

/** One row to be inserted. */
export interface Insert {
  readonly table: string;
  /** Column name → value. */
  readonly row: Readonly<Record<string, unknown>>;
  readonly returning: Returning;
  readonly claim: Claim;
  /** An SQL condition that finds the new row. Default: by a generated `id`. */
  readonly where?: string | undefined;
  /** Statements that run before the INSERT, in the same transaction. */
  readonly guard?: string | undefined;
  readonly isRetry?: boolean;
}

/** An insert as the caller passes it. Without `returning`, the result is the row's key. */
type Requested = Pick<Insert, 'table' | 'row' | 'claim' | 'guard' | 'isRetry'> & {
  readonly returning: Returning | undefined;
};

/** An insert that waits for a batch. */
type Queued = Insert & Pick<Call, 'deadline'>;

type InsertResult = Written<unknown>;

/**
 * Batches concurrent inserts into shared transactions. A commit is expensive because replicas must
 * acknowledge it, while an extra row is cheap. Other writes are not batched: an UPDATE may wait for
 * a row lock, which would delay the whole batch.
 */
export class Inserts {
  readonly #writer: Writer;
  readonly #batches = new WeakMap<Primary, Map<string, Batches<Queued, InsertResult>>>();
  /** When each table last had a slow batch. */
  readonly #slowAt = new Map<string, number>();
  /**
   * Caches, for each table, the key that identifies its rows. An entry is dropped when an error
   * suggests a schema change.
   */
  readonly #keys = new Map<string, Promise<TableKey>>();

  constructor(writer: Writer) {
    this.#writer = writer;
  }

  async insert(requested: Requested, call: Call): Promise<InsertResult> {
    const { signal, deadline } = call;
    const { table, row, claim } = requested;
    let triedIn = 0;
    let misses = 0;
    return this.#writer.untilDone(async (attempt) => {
      // A failed attempt on this primary may still lock the idempotency key. Retry outside a batch,
      // so that other inserts do not wait for that lock.
      const isRetry = triedIn === attempt.primary.epoch;
      triedIn = attempt.primary.epoch;
      const key = await unlessAborted(this.#keyOf(table, attempt.primary), signal).catch(
        (error: unknown) => (isRefusal(error) ? (error as Error) : Promise.reject(error)),
      );
      if (key instanceof Error) return this.#writer.confirmRefusal(key, attempt, claim);
      const where = whereInserted(key, row);
      if ((where ?? key.keyless) === undefined || misses > 1) {
        this.#keys.delete(table);
        return this.#writer.confirmRefusal(rowNotFound(table), attempt, claim);
      }
      const insert = {
        ...requested,
        returning: requested.returning ?? key.returning,
        where,
        deadline,
      };
      const generated = generatedColumn(key, row);
      try {
        if (key.keyless !== undefined) {
          // Do not cache the fact that a table has no key, because no error would reveal that a key
          // was added later.
          this.#keys.delete(table);
          // Without a key, the new row is read back by searching for the inserted values. If that
          // search failed in an earlier attempt, MySQL must have converted one of the values. So a
          // retry leaves the values out of the search.
          const write = toKeylessWrite(insert, key.keyless, misses === 0 ? row : {});
          return await this.#writer.execute(write, attempt);
        }
        const isAlone =
          isRetry ||
          generated === undefined ||
          performance.now() - (this.#slowAt.get(table) ?? -Infinity) < UNBATCHED_MS ||
          (await this.#isKnown(requested, attempt));
        return await (isAlone
          ? this.#alone(insert, attempt)
          : this.#batchesFor(insert, generated, attempt.primary).add(insert, signal));
      } catch (error) {
        // Here, the KEY_DELETED error means that the inserted row could not be read back. A failed
        // read makes the write's result NULL, and the commit procedure (once.ts) raises that error
        // for a NULL result.
        const isMiss = (error as Error | undefined)?.message === KEY_DELETED;
        if (isMiss) misses += 1;
        if (isMiss || classify(error) === 'unready') this.#keys.delete(table);
        throw error;
      }
    }, call);
  }

  /**
   * Whether an earlier call is running a retried insert, or has stored its idempotency key. FOR SHARE
   * makes the lookup wait for a commit in flight.
   */
  async #isKnown({ isRetry, claim }: Requested, attempt: Attempt): Promise<boolean> {
    if (isRetry !== true) return false;
    const sql = `SELECT 1 FROM DUAL WHERE IS_USED_LOCK(?);
      SELECT 1 FROM idempotency_key WHERE key_hash IN (?) FOR SHARE`;
    const { sets } = await this.#writer.query(attempt, sql, [lockOf(claim), keysOf(claim)]);
    return sets.flat().length > 0;
  }

  #keyOf(table: string, primary: Primary): Promise<TableKey> {
    const known = this.#keys.get(table);
    if (known !== undefined) return known;
    const key = this.#writer
      .query({ primary, deadline: performance.now() + DESCRIBE_MS }, describeTable(table))
      .then(({ sets }) => toTableKey(sets));
    this.#keys.set(table, key);
    key.catch(() => this.#keys.delete(table));
    return key;
  }

  /** Returns the batcher for inserts with the same table, columns, `returning` and guard. */
  #batchesFor(
    { table, row, returning, guard }: Insert,
    generated: string,
    primary: Primary,
  ): Batches<Queued, InsertResult> {
    const shape = JSON.stringify([table, generated, Object.keys(row), returning, guard]);
    const known = this.#batches.getOrInsertComputed(
      primary,
      () => new Map<string, Batches<Queued, InsertResult>>(),
    );
    const batches =
      known.get(shape) ??
      new Batches<Queued, InsertResult>(
        {
          alone: (one, signal) => this.#alone(one, { primary, signal, deadline: one.deadline }),
          together: (inserts) => this.#together(inserts, quoted(generated), primary),
          onSplit: (error) => {
            if (isSlowBatch(error)) this.#slowAt.set(table, performance.now());
            this.#writer.note(error, primary);
          },
        },
        PACE,
      );
    known.set(shape, batches);
    return batches;
  }

  /** Executes an insert in its own transaction. */
  #alone(insert: Insert, attempt: Attempt): Promise<InsertResult> {
    return this.#writer.execute(toWrite(insert), attempt);
  }

  /**
   * Executes a batch. Inserts whose idempotency key is already stored are taken out of the batch,
   * and fetch their stored results individually.
   */
  async #together(
    inserts: readonly Queued[],
    id: string,
    primary: Primary,
  ): Promise<readonly (InsertResult | Promise<InsertResult>)[]> {
    // If the batch misses the earliest deadline, it is split, and the other inserts go on.
    const attempt = { primary, deadline: Math.min(...inserts.map(({ deadline }) => deadline)) };
    try {
      return await this.#inOneTransaction(inserts, id, attempt);
    } catch (error) {
      if ((error as DriverError).errno !== ER_DUP_ENTRY) throw error;
      const fresh = await this.#withoutKnown(inserts, attempt);
      if (fresh.length === inserts.length) throw error;
      const responses = await this.#inOneTransaction(fresh, id, attempt);
      return inserts.map(
        (insert) =>
          responses[fresh.indexOf(insert)] ??
          this.#alone(insert, { primary, deadline: insert.deadline }),
      );
    }
  }

  async #withoutKnown(inserts: readonly Insert[], attempt: Attempt): Promise<readonly Insert[]> {
    const keys = inserts.flatMap(({ claim }) => keysOf(claim));
    const sql = 'SELECT HEX(key_hash) AS hex FROM idempotency_key WHERE key_hash IN (?)';
    const { sets } = await this.#writer.query(attempt, sql, [keys]);
    const known = new Set(sets[0]?.map(({ hex }) => String(hex)));
    return inserts.filter(({ claim }) => {
      const hexes = keysOf(claim).map((key) => key.toString('hex').toUpperCase());
      const isNew = !hexes.some((hex) => known.has(hex));
      // Remember the idempotency keys, so that a later insert with the same key in this batch
      // counts as a duplicate.
      for (const hex of hexes) known.add(hex);
      return isNew;
    });
  }

  /**
   * Inserts all rows with one statement, and all idempotency keys with another. One `INSERT`
   * generates consecutive ids (MySQL manual, "AUTO_INCREMENT Handling in InnoDB"), so each row is
   * found by its offset from LAST_INSERT_ID(). If a trigger chose an id instead, that row is not
   * found and the batch fails.
   * @param id the quoted AUTO_INCREMENT column, for which no row has a value
   */
  async #inOneTransaction(
    inserts: readonly Insert[],
    id: string,
    attempt: Attempt,
  ): Promise<readonly InsertResult[]> {
    const [first] = inserts;
    if (first === undefined) return [];
    this.#writer.options.events.sent?.(inserts.length);
    const { table, row, returning, guard } = first;
    const result = toJsonObject(returning);
    // Sort the keys, so that two batches with overlapping keys cannot deadlock.
    const keys = inserts
      .flatMap(({ claim }, place) =>
        keysOf(claim).map((key) => [key, claim.request, place] as const),
      )
      .toSorted(([a], [b]) => Buffer.compare(a, b));
    const names = Object.keys(row).filter(
      (name) => quoted(name).toLowerCase() !== id.toLowerCase(),
    );
    const sql = `${before(guard)}INSERT INTO ?? (${[id, ...names.map(quoted)].join(', ')}) VALUES ?;
      INSERT INTO idempotency_key (key_hash, body_hash, result)
        SELECT once_key, once_request, IF(${id} IS NULL, NULL, ${result})
        FROM (VALUES ${keys.map(() => 'ROW(?)').join(', ')})
          AS once (once_key, once_request, once_place)
        LEFT JOIN ?? ON ${id} = LAST_INSERT_ID() + once_place * @@auto_increment_increment;
      SELECT ${result} AS result FROM ?? WHERE ${id} >= LAST_INSERT_ID() ORDER BY ${id} LIMIT ?;
      ${commitOnce('NULL, NULL, NULL')}`;
    const rows = inserts.map((insert, place) => [
      idAt(place),
      ...names.map((name) => insert.row[name]),
    ]);
    const values = [table, rows, ...keys, table, table, inserts.length];
    // A batch takes no lock for each key, because it is split before a retry could duplicate it.
    const batch = { ...attempt, isBatch: true };
    const { sets, position } = await this.#writer.commit(batch, { sql, values });
    const read = sets.at(-2) ?? [];
    return inserts.map((_, place) => ({
      result: fromJson(String(read[place]?.['result'])),
      isReplay: false,
      position,
    }));
  }
}

/**
 * Formats the caller's `guard` statements as a prefix for the INSERT. The semicolon gets its own
 * line, because `guard` may end with an SQL comment.
 */
const before = (guard: string | undefined): string =>
  guard === undefined ? '' : `${guard.replace(/;\s*$/, '')}\n; `;

/** Whether the watchdog or {@link NEXT_ID} has ended a batch. */
const isSlowBatch = (error: unknown): boolean =>
  error instanceof AttemptAbandoned
    ? error.reason === 'slow batch'
    : error instanceof Error && error.message.includes("'slow batch'");

const columnsOf = (row: Insert['row']): string => Object.keys(row).map(quoted).join(', ');

const toKeylessWrite = (
  { guard, ...insert }: Insert,
  columns: readonly Column[],
  expected: Insert['row'],
): Write => withKeylessResult(toWrite(insert), before(guard), { ...insert, columns, expected });

/** Converts an insert into a single, unbatched write. */
export const toWrite = ({
  table,
  row,
  returning,
  claim,
  guard,
  isRetry = false,
  where = 'id = LAST_INSERT_ID()',
}: Insert): Write => ({
  sql: `${before(guard)}INSERT INTO ?? (${columnsOf(row)}) VALUES (?)`,
  values: [table, Object.values(row)],
  result: `(SELECT ${toJsonObject(returning)} FROM ${escapeId(table)} WHERE ${where})`,
  claim,
  isRetry,
});
