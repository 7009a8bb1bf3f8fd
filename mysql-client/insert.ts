import { unlessAborted } from './async.ts';
import { type DriverError, classify } from './errors.ts';
import {
  BEGIN, type Claim, type Returning, type Written, commitOnce, toJsonObject,
} from './once.ts';
import type { Attempt, Write, Writer } from './retry.ts';
import type { Primary } from './topology.ts';

const PACE: BatchPace = { size: 64, slowMs: 200, gatherMs: 40 };

const ER_DUP_ENTRY = 1062;

/** One row to be inserted. */
export interface Insert {
  readonly table: string;
  /** Column name → value. */
  readonly row: Readonly<Record<string, unknown>>;
  readonly returning: Returning;
  readonly claim: Claim;
}

type Answer = Written<unknown>;

/**
 * Inserts that come at the same time share a transaction: a commit is expensive, since the replicas
 * must acknowledge it, and a row is cheap. Only inserts do. An UPDATE may have to wait for a row
 * lock, and its neighbours would wait too.
 */
export class Inserts {
  readonly #writer: Writer;
  readonly #batches = new WeakMap<Primary, Map<string, Batches<Insert, Answer>>>();

  constructor(writer: Writer) {
    this.#writer = writer;
  }

  async insert(insert: Insert, signal: AbortSignal): Promise<Answer> {
    let triedIn = 0;
    return this.#writer.untilDone(async (attempt) => {
      // An attempt that failed may still hold the lock of its key: neighbours would wait for it, too.
      if (triedIn === attempt.primary.epoch) return this.#alone(insert, attempt);
      triedIn = attempt.primary.epoch;
      return this.#batchesFor(insert, attempt.primary).add(insert, signal);
    }, signal);
  }

  /** Rows go together when they are for the same columns of the same table. */
  #batchesFor({ table, row, returning }: Insert, primary: Primary): Batches<Insert, Answer> {
    const shape = JSON.stringify([table, Object.keys(row), returning]);
    const known = this.#batches.get(primary) ?? new Map<string, Batches<Insert, Answer>>();
    this.#batches.set(primary, known);
    const batches = known.get(shape) ?? new Batches<Insert, Answer>({
      alone: (one, signal) => this.#alone(one, { primary, signal }),
      together: (inserts) => this.#together(inserts, { primary }),
      onSplit: (error) => this.#writer.note(error, primary),
    }, PACE);
    known.set(shape, batches);
    return batches;
  }

  /** In a transaction that it shares with no other. */
  #alone(insert: Insert, attempt: Attempt): Promise<Answer> {
    return this.#writer.execute(toWrite(insert), attempt);
  }

  /** Inserts whose keys are known already are taken out, and answered one by one. */
  async #together(
    inserts: readonly Insert[], attempt: Attempt,
  ): Promise<readonly (Answer | Promise<Answer>)[]> {
    try {
      return await this.#inOneTransaction(inserts, attempt);
    } catch (error) {
      if ((error as DriverError).errno !== ER_DUP_ENTRY) throw error;
      const fresh = await this.#withoutKnown(inserts, attempt);
      if (fresh.length === inserts.length) throw error;
      const answers = await this.#inOneTransaction(fresh, attempt);
      return inserts.map(
        (insert) => answers[fresh.indexOf(insert)] ?? this.#alone(insert, attempt),
      );
    }
  }

  async #withoutKnown(inserts: readonly Insert[], attempt: Attempt): Promise<readonly Insert[]> {
    const keys = inserts.map(({ claim }) => claim.key);
    const sql = 'SELECT HEX(key_hash) AS hex FROM idempotency_key WHERE key_hash IN (?)';
    const { sets } = await this.#writer.onPrimary(attempt, (session) => session.send(sql, [keys]));
    const known = new Set(sets[0]?.map(({ hex }) => String(hex)));
    return inserts.filter(({ claim }) => {
      const hex = claim.key.toString('hex').toUpperCase();
      const isNew = !known.has(hex);
      // The next one with this key repeats this one.
      known.add(hex);
      return isNew;
    });
  }

  /**
   * Inserts all rows with one statement, and all keys with another. The ids of one `INSERT` follow
   * each other without a gap (MySQL's manual, "AUTO_INCREMENT Handling in InnoDB"), so each row is
   * found by its place.
   */
  async #inOneTransaction(
    inserts: readonly Insert[], attempt: Attempt,
  ): Promise<readonly Answer[]> {
    const [first] = inserts;
    if (first === undefined) return [];
    this.#writer.options.events.sent?.(inserts.length);
    const { table, row, returning } = first;
    const result = toJsonObject(returning);
    // In the order of their keys: two batches that take the same locks must not block each other.
    const keys = inserts
      .map(({ claim: { key, request } }, place) => [key, request, place] as const)
      .toSorted(([a], [b]) => Buffer.compare(a, b));
    const packet = `${BEGIN};
      INSERT INTO ?? (??) VALUES ?;
      INSERT INTO idempotency_key (key_hash, body_hash, result)
        SELECT once_key, once_request, ${result}
        FROM (VALUES ${keys.map(() => 'ROW(?)').join(', ')})
          AS once (once_key, once_request, once_place)
        LEFT JOIN ?? ON id = LAST_INSERT_ID() + once_place * @@auto_increment_increment;
      SELECT ${result} AS result FROM ?? WHERE id >= LAST_INSERT_ID() ORDER BY id LIMIT ?;
      ${commitOnce(attempt.primary, 'NULL, NULL, NULL')}`;
    const rows = inserts.map((insert) => Object.values(insert.row));
    const { sets, position } = await this.#writer.commit(attempt, packet, [
      table, Object.keys(row), rows, ...keys, table, table, inserts.length,
    ]);
    const read = sets.at(-2) ?? [];
    return inserts.map((_, place) => ({
      result: JSON.parse(String(read[place]?.['result'])) as unknown,
      isReplay: false,
      position,
    }));
  }
}

/** An insert that shares its transaction with no other. */
export const toWrite = ({ table, row, returning, claim }: Insert): Write => ({
  sql: 'INSERT INTO ?? (??) VALUES (?)',
  values: [table, Object.keys(row), Object.values(row)],
  result: `(SELECT ${toJsonObject(returning)} FROM \`${table}\` WHERE id = LAST_INSERT_ID())`,
  claim,
});

export interface BatchPace {
  /** Writes in one batch at most. */
  readonly size: number;
  /** Milliseconds after which the next batch no longer waits for this one: it may hang. */
  readonly slowMs: number;
  /** Milliseconds that a batch waits for more writes at most. */
  readonly gatherMs: number;
}

/** How writes are carried out. */
export interface Sender<W, A> {
  /** One write in a transaction of its own. */
  readonly alone: (write: W, signal: AbortSignal) => Promise<A>;
  /** Several in one transaction, all of them or none; the answers in the order of the writes. */
  readonly together: (writes: readonly W[]) => Promise<readonly (A | Promise<A>)[]>;
  /** Called with the reason when a batch failed and its writes are tried alone. */
  readonly onSplit: (error: unknown) => void;
}

interface Waiting<W, A> {
  readonly write: W;
  readonly signal: AbortSignal;
  readonly answer: PromiseWithResolvers<A>;
}

/**
 * Lets writes share transactions. A write that finds none under way goes at once and alone. Those
 * that come while one is under way wait for its end, and then go together.
 */
export class Batches<W, A> {
  readonly #sender: Sender<W, A>;
  readonly #pace: BatchPace;
  #isBusy = false;
  #queue: Waiting<W, A>[] = [];
  /** Tells {@link #gather} of each new write. */
  #onAdd: (() => void) | undefined;

  constructor(sender: Sender<W, A>, pace: BatchPace) {
    this.#sender = sender;
    this.#pace = pace;
  }

  /**
   * Carries out a write. When a batch fails, each of its writes is tried alone, at once, unless the
   * member is lost.
   * @param signal aborted: this write is given up; its neighbours go on
   * @throws what `alone` threw; when the member is lost, its error, also for writes in the queue
   */
  add(write: W, signal: AbortSignal): Promise<A> {
    const answer = Promise.withResolvers<A>();
    this.#queue.push({ write, signal, answer });
    this.#onAdd?.();
    void this.#next();
    return unlessAborted(answer.promise, signal);
  }

  async #next(): Promise<void> {
    if (this.#isBusy) return;
    this.#queue = this.#queue.filter(({ signal }) => !signal.aborted);
    const batch = this.#queue.splice(0, this.#pace.size);
    if (batch.length === 0) return;
    this.#isBusy = true;
    const sentAt = performance.now();
    const isDone = await atMost(this.#pace.slowMs, this.#send(batch));
    if (isDone && batch.length > 1) await this.#gather(batch.length, performance.now() - sentAt);
    this.#isBusy = false;
    void this.#next();
  }

  /**
   * Callers that were just answered often write again at once. Waiting for them makes one large
   * transaction instead of two small ones. The wait is short where commits are quick.
   */
  async #gather(answered: number, commitMs: number): Promise<void> {
    const { size, gatherMs } = this.#pace;
    const expected = Math.min(size, this.#queue.length + answered);
    const all = Promise.withResolvers<void>();
    this.#onAdd = () => {
      if (this.#queue.length >= expected) all.resolve();
    };
    this.#onAdd();
    await atMost(Math.min(gatherMs, 2 * commitMs), all.promise);
  }

  /** Never rejects: each write gets its own answer. @returns whether the batch was committed */
  async #send(batch: readonly Waiting<W, A>[]): Promise<boolean> {
    const [first, second] = batch;
    try {
      const answers =
        first !== undefined && second === undefined
          ? [await this.#sender.alone(first.write, first.signal)]
          : await this.#sender.together(batch.map(({ write }) => write));
      for (const [index, { answer }] of batch.entries()) answer.resolve(answers[index] as A);
      return true;
    } catch (error) {
      // The queue would only go to the same member.
      const isLost = ['leaving', 'superseded'].includes(classify(error));
      const failed = isLost ? [...batch, ...this.#queue.splice(0)] : batch;
      if (isLost || second === undefined) for (const { answer } of failed) answer.reject(error);
      else this.#split(batch, error);
      return false;
    }
  }

  #split(batch: readonly Waiting<W, A>[], error: unknown): void {
    this.#sender.onSplit(error);
    for (const { write, signal, answer } of batch)
      if (!signal.aborted) answer.resolve(this.#sender.alone(write, signal));
  }
}

/** The promise's result, or undefined after so many milliseconds. */
async function atMost<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  const over = Promise.withResolvers<undefined>();
  const timer = setTimeout(over.resolve, ms, undefined);
  const result = await Promise.race([promise, over.promise]);
  clearTimeout(timer);
  return result;
}
