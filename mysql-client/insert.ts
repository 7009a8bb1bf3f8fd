import { escapeId } from 'mysql2';
import { quoted } from '../common/sql/quote.ts';
import { unlessAborted } from './async.ts';
import { type BatchPace, Batches } from './batches.ts';
import { type DriverError, KEY_DELETED, classify, isRefusal } from './errors.ts';
import { withKeylessResult } from './keyless.ts';
import {
  BEGIN,
  type Claim,
  type Returning,
  type Written,
  commitOnce,
  keysOf,
  toJsonObject,
} from './once.ts';
import type { Attempt, Write, Writer } from './retry.ts';
import {
  type Column,
  type TableKey,
  describeTable,
  generatedColumn,
  rowNotFound,
  toTableKey,
  whereInserted,
} from './table-key.ts';
import type { Primary } from './topology.ts';
import { fromJson } from './values.ts';

const PACE: BatchPace = { size: 64, slowMs: 200, gatherMs: 40 };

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
}

/** An insert as the caller passes it. Without `returning`, the result is the row's key. */
type Requested = Pick<Insert, 'table' | 'row' | 'claim' | 'guard'> & {
  readonly returning: Returning | undefined;
  readonly isRetry?: boolean;
};

type InsertResult = Written<unknown>;

/**
 * Batches concurrent inserts into shared transactions. A commit is expensive because replicas must
 * acknowledge it, while an extra row is cheap. Other writes are not batched: an UPDATE may wait for
 * a row lock, which would delay the whole batch.
 */
export class Inserts {
  readonly #writer: Writer;
  readonly #batches = new WeakMap<Primary, Map<string, Batches<Insert, InsertResult>>>();
  /**
   * Caches, for each table, the key that identifies its rows. An entry is dropped when an error
   * suggests a schema change.
   */
  readonly #keys = new Map<string, Promise<TableKey>>();

  constructor(writer: Writer) {
    this.#writer = writer;
  }

  async insert(requested: Requested, signal: AbortSignal): Promise<InsertResult> {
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
      const insert = { ...requested, returning: requested.returning ?? key.returning, where };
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
          (await this.#isStored(requested, attempt.primary, signal));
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
    }, signal);
  }

  /**
   * Whether an earlier call has already stored the idempotency key of a retried insert. FOR SHARE
   * makes the lookup wait for a commit in flight.
   */
  async #isStored(
    { isRetry, claim }: Requested,
    primary: Primary,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (isRetry !== true) return false;
    const sql = 'SELECT 1 FROM idempotency_key WHERE key_hash IN (?) FOR SHARE';
    const lookup = this.#writer.onPrimary({ primary }, (session) =>
      session.send(sql, [keysOf(claim)]),
    );
    return (await unlessAborted(lookup, signal)).sets.flat().length > 0;
  }

  #keyOf(table: string, primary: Primary): Promise<TableKey> {
    const known = this.#keys.get(table);
    if (known !== undefined) return known;
    const key = this.#writer
      .onPrimary({ primary }, (session) => session.send(describeTable(table)))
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
  ): Batches<Insert, InsertResult> {
    const shape = JSON.stringify([table, generated, Object.keys(row), returning, guard]);
    const known = this.#batches.get(primary) ?? new Map<string, Batches<Insert, InsertResult>>();
    this.#batches.set(primary, known);
    const batches =
      known.get(shape) ??
      new Batches<Insert, InsertResult>(
        {
          alone: (one, signal) => this.#alone(one, { primary, signal }),
          together: (inserts) => this.#together(inserts, quoted(generated), { primary }),
          onSplit: (error) => this.#writer.note(error, primary),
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
    inserts: readonly Insert[],
    id: string,
    attempt: Attempt,
  ): Promise<readonly (InsertResult | Promise<InsertResult>)[]> {
    try {
      return await this.#inOneTransaction(inserts, id, attempt);
    } catch (error) {
      if ((error as DriverError).errno !== ER_DUP_ENTRY) throw error;
      const fresh = await this.#withoutKnown(inserts, attempt);
      if (fresh.length === inserts.length) throw error;
      const responses = await this.#inOneTransaction(fresh, id, attempt);
      return inserts.map(
        (insert) => responses[fresh.indexOf(insert)] ?? this.#alone(insert, attempt),
      );
    }
  }

  async #withoutKnown(inserts: readonly Insert[], attempt: Attempt): Promise<readonly Insert[]> {
    const keys = inserts.flatMap(({ claim }) => keysOf(claim));
    const sql = 'SELECT HEX(key_hash) AS hex FROM idempotency_key WHERE key_hash IN (?)';
    const { sets } = await this.#writer.onPrimary(attempt, (session) => session.send(sql, [keys]));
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
    const packet = `${BEGIN};
      ${before(guard)}INSERT INTO ?? (${columnsOf(row)}) VALUES ?;
      INSERT INTO idempotency_key (key_hash, body_hash, result)
        SELECT once_key, once_request, IF(${id} IS NULL, NULL, ${result})
        FROM (VALUES ${keys.map(() => 'ROW(?)').join(', ')})
          AS once (once_key, once_request, once_place)
        LEFT JOIN ?? ON ${id} = LAST_INSERT_ID() + once_place * @@auto_increment_increment;
      SELECT ${result} AS result FROM ?? WHERE ${id} >= LAST_INSERT_ID() ORDER BY ${id} LIMIT ?;
      ${commitOnce(attempt.primary, 'NULL, NULL, NULL')}`;
    const rows = inserts.map((insert) => Object.values(insert.row));
    const { sets, position } = await this.#writer.commit(attempt, packet, [
      table,
      rows,
      ...keys,
      table,
      table,
      inserts.length,
    ]);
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
  where = 'id = LAST_INSERT_ID()',
}: Insert): Write => ({
  sql: `${before(guard)}INSERT INTO ?? (${columnsOf(row)}) VALUES (?)`,
  values: [table, Object.values(row)],
  result: `(SELECT ${toJsonObject(returning)} FROM ${escapeId(table)} WHERE ${where})`,
  claim,
});
