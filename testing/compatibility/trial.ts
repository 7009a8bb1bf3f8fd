import { until } from '../../common/async/wait.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import type { Stock } from '../oracle/servers/stock.ts';
import { compare, mirror, type Comparison } from './compare.ts';
import type { OperatedStack } from './operated-stack.ts';
import type { Client, Context, Database, FaultKind, Row, Totals, Workload } from './row.ts';

export interface Result {
  readonly row: Pick<Row, 'title' | 'driver' | 'needs'>;
  readonly version: string;
  comparison?: Comparison;
  /** Error counts by fault. A fault that the client was not tested with has no entry. */
  readonly errors: Partial<Record<FaultKind | 'start', number>>;
  totals?: Totals;
}

/** Takes one client through a compatibility run, and collects its result. */
export class Trial implements AsyncDisposable {
  readonly row: Row;
  readonly result: Result;
  readonly #client: Client;
  readonly #note: (text: string) => void;
  #database: Database | undefined;
  #workload: Workload | undefined;
  #phase: FaultKind | 'start' = 'start';
  #counted = 0;

  constructor({ note }: Context, row: Row, client: Client) {
    this.row = row;
    this.result = { row, version: client.version, errors: {} };
    this.#client = client;
    this.#note = (text) => note(`${row.id}: ${text}`);
  }

  async setUp(stack: OperatedStack, stock: Stock): Promise<void> {
    const database = await stack.createDatabase(this.row);
    const run = this.#client.compare;
    if (run !== undefined) {
      const copy = await mirror(stock, database);
      this.result.comparison = await compare(run(database), run(copy), this.#note);
      this.#note(`compared with stock MySQL: ${this.result.comparison}`);
      if (this.result.comparison.startsWith('fails')) return;
    }
    this.#database = database;
  }

  async start({ holdfast }: OperatedStack): Promise<void> {
    if (this.#database === undefined) return;
    this.#workload = await this.#client.start?.(this.#database, holdfast);
    await this.settle();
  }

  async prepare(fault: FaultKind): Promise<void> {
    this.#count();
    if (this.#workload !== undefined && (await this.#workload.prepare?.(fault)) !== false)
      this.#phase = fault;
  }

  get isReady(): boolean {
    return this.#workload?.hasOpenTransaction?.() ?? true;
  }

  async settle(): Promise<void> {
    await this.#workload?.settle().catch((error: unknown) => {
      this.#database?.signal.throwIfAborted();
      this.#record([reasonOf(error)]);
    });
    this.#count();
  }

  async finish(): Promise<void> {
    if (this.#workload !== undefined) this.result.totals = await this.#workload.finish();
    this.#count();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#workload?.[Symbol.asyncDispose]();
  }

  #count(): void {
    const messages = this.#workload?.errors.slice(this.#counted) ?? [];
    this.#counted += messages.length;
    this.#record(messages);
  }

  #record(messages: readonly string[]): void {
    const { errors } = this.result;
    errors[this.#phase] = (errors[this.#phase] ?? 0) + messages.length;
    for (const message of [...new Set(messages)].slice(0, 3)) this.#note(message);
  }
}

/** Runs all clients concurrently, and injects the faults one at a time. */
export async function runFaults(
  { note, signal }: Context,
  stack: OperatedStack,
  trials: readonly Trial[],
  faults: readonly FaultKind[],
): Promise<void> {
  await using running = new AsyncDisposableStack();
  for (const trial of trials) await running.use(trial).start(stack);
  const ready = async (): Promise<void> => {
    const wait = { what: 'Waiting for open transactions', timeoutMs: 60_000, everyMs: 5, signal };
    // Do not wait for a failed client, which may never open another transaction.
    await until(wait, () => trials.every((one) => one.isReady || !hasPassed(one.result)) || null);
  };
  for (const [index, fault] of faults.entries()) {
    note(`Fault ${index + 1} of ${faults.length}: ${fault}`);
    await Promise.all(trials.map((trial) => trial.prepare(fault)));
    await stack.inject(fault, ready);
    await Promise.all(trials.map((trial) => trial.settle()));
  }
  await Promise.all(trials.map((trial) => trial.finish()));
  note(await stack.recoveries());
}

export const hasPassed = ({ comparison = 'same', errors, totals }: Result): boolean =>
  comparison === 'same' &&
  [...Object.values(errors), totals?.lost ?? 0, totals?.duplicated ?? 0].every(
    (count) => count === 0,
  );
