import { setTimeout as sleep } from 'node:timers/promises';
import { createPool, type Pool } from 'mysql2/promise';
import { LOOPBACK } from '../../../common/names.ts';
import { median } from '../../../common/values/median.ts';
import { APPLICATION, type Login } from '../servers/application.ts';

const PER_SECOND = 200;
const ROWS_PER_QUERY = 50;

/** Reads random rows at a fixed rate, however slow the responses are, as many users would. */
export class SteadyReads implements AsyncDisposable {
  /** The table that is read. Its IDs are 1 to `rows`. */
  table: string;
  failed = 0;
  completed = 0;
  readonly #pool: Pool;
  readonly #rows: number;
  /** The latencies of the queries that began in each second, including their wait for the pool. */
  readonly #latencies: number[][] = [];
  readonly #pending = new Set<Promise<void>>();
  readonly #sending: Promise<void>;
  #isStopped = false;

  constructor(login: Login, table: string, rows: number) {
    const account = { user: APPLICATION, database: APPLICATION, ...login };
    this.#pool = createPool({
      host: LOOPBACK,
      ...account,
      connectionLimit: 32,
      allowPublicKeyRetrieval: true,
    });
    [this.table, this.#rows] = [table, rows];
    this.#sending = this.#send();
  }

  /** Runs `work`, and returns the median latency of each second meanwhile, in milliseconds. */
  async during(work: () => Promise<unknown>): Promise<readonly number[]> {
    const first = this.#latencies.length - 1;
    await work();
    const end = this.#latencies.length - 1;
    await Promise.all(this.#pending);
    return this.#latencies.slice(Math.max(0, first), end).map((second) => median(second));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#sending;
    await this.#pool.end().catch(() => undefined);
  }

  async #send(): Promise<void> {
    const beganAt = performance.now();
    for (let sent = 0; !this.#isStopped; sent += 1) {
      const waitMs = beganAt + (sent * 1000) / PER_SECOND - performance.now();
      if (waitMs > 0) await sleep(waitMs);
      const query = this.#query((this.#latencies[Math.floor(sent / PER_SECOND)] ??= []));
      this.#pending.add(query);
      void query.then(() => this.#pending.delete(query));
    }
  }

  async #query(latencies: number[]): Promise<void> {
    const ids = Array.from({ length: ROWS_PER_QUERY }, () => Math.ceil(Math.random() * this.#rows));
    const beganAt = performance.now();
    await this.#pool
      .query('SELECT SUM(n) FROM ?? WHERE id IN (?)', [this.table, ids])
      .catch(() => (this.failed += 1));
    this.completed += 1;
    latencies.push(performance.now() - beganAt);
  }
}
