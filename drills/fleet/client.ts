import type { Journal, Send } from '../gateway/journal.ts';
import { SqlError, type FleetConnection } from './connections.ts';
import { SHARED_COUNTER, type Tally } from './tally.ts';

const DEADLOCK = 1213;

const isAbort = (error: unknown): boolean => error instanceof SqlError && error.errno === DEADLOCK;

interface Shared {
  readonly journal: Journal;
  readonly tally: Tally;
}

/** One connection, which never retries or reconnects. Errors are recorded, not thrown. */
export class FleetClient {
  readonly #name: string;
  readonly #connection: FleetConnection;
  readonly #shared: Shared;
  readonly #send: Send;
  #rows = 0;
  #last = { id: 0, row: '' };
  #isInTransaction = false;
  #isLost = false;
  #hasEnded = false;

  constructor(name: string, connection: FleetConnection, shared: Shared) {
    this.#name = name;
    this.#connection = connection;
    this.#shared = shared;
    this.#send = shared.journal.senderFor(name, (error) => this.#excuse(error));
  }

  /** True after any error other than an expected transaction abort (error 1213). */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * Marks a gateway as about to fail. If this client uses that gateway, a closed connection no
   * longer counts as a failed request.
   */
  expectLossOf(gateway: number): void {
    this.#isLost ||= this.#connection.gateway === gateway;
  }

  /** Inserts a row, with autocommit. */
  async insert(): Promise<void> {
    const row = this.#newRow();
    await this.#record([{ action: 'create', row, value: 1 }], async () => {
      const id = await this.#run('INSERT INTO entry (name) VALUES (?)', row);
      this.#last = { id, row };
      return [{ id }];
    });
  }

  /**
   * Reads the last row that this client inserted.
   * @param joined an extra table that the query joins, only to make MySQL open that table
   */
  async read(joined: string): Promise<void> {
    const { id, row } = this.#last;
    const sql = `SELECT COUNT(*) FROM entry LEFT JOIN ${joined} USING (id) WHERE id = ? AND entry.name = ?`;
    await this.#record([{ action: 'read', id, newest: true }], async () => [
      { rows: (await this.#run(sql, id, row)) === 0 ? [] : [[id, row, 1]] },
    ]);
  }

  /** Increments the shared counter, with autocommit. @returns whether it succeeded */
  async increment(): Promise<boolean> {
    const { increments } = this.#shared.tally;
    return await this.#record([{ action: 'replace' }], async () => {
      try {
        await this.#run('UPDATE counter SET value = value + 1 WHERE id = ?', SHARED_COUNTER);
      } catch (error) {
        if (!isAbort(error)) increments.unknown += 1;
        throw error;
      }
      increments.acknowledged += 1;
      return [];
    });
  }

  /**
   * Begins a transaction that locks and reads a counter, and inserts a row.
   * @returns a function that sets the counter to the value read plus one, and commits. The result
   * is correct only if the lock has kept others from changing the counter.
   */
  async begin(counter: number): Promise<() => Promise<boolean>> {
    const row = this.#newRow();
    this.#isInTransaction = true;
    const begun = this.#lockAndInsert(counter, row);
    // The client stays idle between the insert and the call of the returned function. Record only
    // that function's UPDATE and COMMIT as a request, so that the idle time does not count as
    // latency.
    await Promise.allSettled([begun]);
    return async () => {
      const hasCommitted = await this.#record([{ action: 'create', row, value: 1 }], async () => {
        const { id, value } = await begun;
        await this.#run('UPDATE counter SET value = ? WHERE id = ?', value + 1, counter);
        await this.#run('COMMIT');
        this.#shared.tally.commits += 1;
        return [{ id }];
      });
      this.#isInTransaction = false;
      return hasCommitted;
    };
  }

  async #lockAndInsert(counter: number, row: string): Promise<{ id: number; value: number }> {
    await this.#run('BEGIN');
    const value = await this.#run('SELECT value FROM counter WHERE id = ? FOR UPDATE', counter);
    const id = await this.#run('INSERT INTO entry (name, counter) VALUES (?, ?)', row, counter);
    return { id, value };
  }

  #newRow(): string {
    return `${this.#name} ${(this.#rows += 1)}`;
  }

  async #run(sql: string, ...values: (string | number)[]): Promise<number> {
    const { tally } = this.#shared;
    const startedMs = performance.now();
    try {
      return await this.#connection.run(sql, ...values);
    } catch (error) {
      if (isAbort(error)) await this.#connection.run('ROLLBACK');
      throw error;
    } finally {
      tally.slowestStatementMs = Math.max(tally.slowestStatementMs, performance.now() - startedMs);
    }
  }

  async #record(...request: Parameters<Send>): Promise<boolean> {
    if (this.#hasEnded) return false;
    try {
      await this.#send(...request);
      return true;
    } catch (error) {
      const outcome = this.#excuse(error);
      if (outcome === 'fail') this.#shared.tally.aborts += 1;
      else this.#hasEnded = true;
      if (outcome === 'unknown') this.#shared.tally.closed += 1;
      return false;
    }
  }

  #excuse(error: unknown): 'fail' | 'unknown' | undefined {
    if (isAbort(error) && (this.#isInTransaction || this.#isLost)) return 'fail';
    return this.#isLost && error instanceof SqlError && error.isClosed ? 'unknown' : undefined;
  }
}
