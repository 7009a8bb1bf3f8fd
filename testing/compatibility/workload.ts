import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../common/terminal/reports.ts';
import type { ObservedRow } from '../../drills/api/history/file-format.ts';
import type { Launch } from '../../drills/gateway/child.ts';
import { Journal } from '../../drills/gateway/journal.ts';
import { Application, HOLD_MS } from './application.ts';
import type { Database, Totals, Workload } from './row.ts';

/** How an application serves concurrent requests. */
export type Concurrency = 'pool' | 'processes';

const WORKERS = ['plain', 'first', 'second'] as const;
type Worker = (typeof WORKERS)[number];

/**
 * A workload with three workers that create and update rows. One worker uses a separate request for
 * each step, and the other two use transactions.
 */
export class ItemWorkload implements Workload {
  readonly errors: string[] = [];
  readonly #database: Database;
  readonly #applications = new Set<Application>();
  readonly #journal = new Journal(() => performance.now(), { write: () => {}, onEnd: () => {} });
  readonly #rounds = new Map<Worker, number>();
  readonly #running: readonly Promise<void>[];
  #isStopping = false;

  constructor(database: Database, launch: Launch, concurrency: Concurrency) {
    this.#database = database;
    const start = (): Application => new Application(launch, database.url);
    const shared = concurrency === 'pool' ? start() : undefined;
    this.#running = WORKERS.map((worker) => this.#work(worker, shared ?? start()));
  }

  hasOpenTransaction(): boolean {
    return this.#applications.values().some((one) => one.hasOpenTransaction);
  }

  /**
   * Waits until each worker has finished its current round of requests, and one more full round.
   */
  async settle(): Promise<void> {
    const { signal } = this.#database;
    for (const [worker, round] of new Map(this.#rounds))
      while ((this.#rounds.get(worker) ?? 0) < round + 2) await sleep(50, undefined, { signal });
  }

  async finish(): Promise<Totals> {
    this.#isStopping = true;
    await Promise.all(this.#running);
    const { asRoot, account } = this.#database;
    const rows = (await asRoot(`SELECT id, name, value FROM ${account.database}.items`)).map(
      (row): ObservedRow => [Number(row['id']), String(row['name']), Number(row['value'])],
    );
    const counts = WORKERS.map((worker) => this.#journal.check(worker, rows));
    return {
      writes: this.#journal.requests.filter(({ failure }) => failure === null).length,
      lost: counts.reduce((sum, { lost, wrongReads }) => sum + lost + wrongReads, 0),
      duplicated: counts.reduce((sum, { duplicated }) => sum + duplicated, 0),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    for (const application of this.#applications) await application[Symbol.asyncDispose]();
    await Promise.all(this.#running);
  }

  async #work(worker: Worker, application: Application): Promise<void> {
    this.#applications.add(application);
    for (let round = 1; !this.#isStopping; round += 1) {
      this.#rounds.set(worker, round);
      try {
        await this.#round(worker, application, `${worker} ${round}`);
      } catch (error) {
        this.errors.push(reasonOf(error));
        await sleep(HOLD_MS);
      }
      // Random pauses keep the workers out of step.
      await sleep(Math.random() * HOLD_MS * (worker === 'plain' ? 2 : 0.25));
    }
  }

  async #round(worker: Worker, application: Application, row: string): Promise<void> {
    const send = this.#journal.senderFor(worker);
    const verb = worker === 'plain' ? 'create' : 'transaction';
    let id = 0;
    await send([{ action: 'create', row, value: verb === 'create' ? 1 : 2 }], async () => {
      id = await application.send(worker, verb, row);
      return [{ id }];
    });
    if (verb === 'transaction') return;
    await send([{ action: 'replace', row, id, value: 2 }], async () => {
      await application.send(worker, 'update', id);
      return [];
    });
  }
}
