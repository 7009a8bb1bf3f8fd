import { addAbortListener, setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { plainProgress } from '../../common/terminal/progress.ts';
import { figuresOf, type Requests } from '../api/load/requests.ts';
import { Journal } from '../gateway/journal.ts';
import { tableAt } from '../production/schema.ts';
import type { Clients, DrillContext, Inspection, Reports } from '../scenario.ts';
import { FleetClient } from './client.ts';
import { Connections, type Host } from './connections.ts';
import { checkCapacity, createFleetDatabase, readCounters, readEntries } from './database.ts';
import { Tally } from './tally.ts';

/** Models the connection pools of fifty application servers. */
export const CONNECTIONS = 1000;
/** The pooled connections take turns: one of them is used per interval of this length. */
export const TURN_MS = 40;
const TRANSACTION_MS = 10_000;
/** How many connections are opened at a time at startup, and checked at a time at the end. */
const CONCURRENCY = 8;

type Context = Omit<DrillContext, 'recording'>;

interface Plan {
  /** The host that the clients run on. The fleet takes ownership and disposes it. */
  readonly host: Host;
  /** The number of mostly idle connections. They take turns inserting a row and reading it back. */
  readonly pooled: number;
  /** If true, each pooled connection inserts one row and afterward only reads. */
  readonly isReading?: boolean;
  /** The number of connections that run long transactions back to back. */
  readonly inTransaction?: number;
}

/** Many SQL clients of the gateway, with TLS and prepared statements. */
export class Fleet implements Clients, AsyncDisposable {
  readonly #stage: Context;
  readonly #journal: Journal;
  readonly #tally = new Tally();
  readonly #connections: Connections;
  readonly #resources: AsyncDisposableStack;
  readonly #clients: FleetClient[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #stopping = new AbortController();
  readonly #startedMs: number;
  #stopped: Promise<Requests> | undefined;

  private constructor(
    stage: Context,
    reports: Reports,
    connections: Connections,
    resources: AsyncDisposableStack,
  ) {
    this.#stage = stage;
    this.#connections = connections;
    this.#resources = resources;
    [this.#journal, this.#startedMs] = [new Journal(stage.now, reports), stage.now()];
    setMaxListeners(0, this.#stopping.signal);
    resources.use(addAbortListener(stage.signal, () => void connections[Symbol.asyncDispose]()));
  }

  /** Resolves when all connections are in use. The caller must stop or dispose the fleet. */
  static async start(stage: Context, reports: Reports, plan: Plan): Promise<Fleet> {
    await using resources = new AsyncDisposableStack();
    resources.use(plan.host);
    await checkCapacity(stage, plan.pooled + (plan.inTransaction ?? 0));
    const account = await createFleetDatabase(stage, stage.own?.isProduction === true);
    const connections = resources.use(new Connections(plan.host, account));
    const fleet = new Fleet(stage, reports, connections, resources.move());
    try {
      await fleet.#startPooled(plan);
      await fleet.#startTransactions(plan.inTransaction ?? 0);
      return fleet;
    } catch (error) {
      await fleet[Symbol.asyncDispose]();
      throw error;
    }
  }

  /**
   * Adds a connection.
   * @param gateway the index of the gateway to connect to; defaults to any gateway
   */
  async connect(name: string, gateway?: number): Promise<FleetClient> {
    const client = new FleetClient(name, await this.#connections.open(gateway), {
      journal: this.#journal,
      tally: this.#tally,
    });
    this.#clients.push(client);
    await client.insert();
    return client;
  }

  /**
   * Marks a gateway as about to fail, so that the loss of its current sessions does not count as a
   * failure.
   */
  expectLossOf(gateway: number): void {
    for (const client of this.#clients) client.expectLossOf(gateway);
  }

  /** Repeats a client's action until the fleet stops. */
  repeat(client: FleetClient, action: () => Promise<unknown>, pauseMs: number, firstMs = 0): void {
    const loop = async (): Promise<void> => {
      await this.#pause(firstMs);
      while (this.#continues(client)) {
        await action();
        await this.#pause(pauseMs);
      }
    };
    this.#loops.push(loop());
  }

  readonly stop = (): Promise<Requests> => (this.#stopped ??= this.#stop());

  readonly inspect = async (): Promise<Inspection> => {
    const { acknowledgedWrites, failed } = figuresOf(await this.stop());
    const { commits, aborts, closed, slowestStatementMs } = this.#tally;
    return {
      rows: await readEntries(this.#stage),
      aborts,
      complaints: this.#tally.violationsIn(await readCounters(this.#stage)),
      evidence: [
        `${this.#clients.length} SQL clients: ${acknowledgedWrites} acknowledged writes, ${failed} errors. ` +
          `The slowest statement took ${Math.round(slowestStatementMs)} ms.`,
        ...(commits + aborts > 0
          ? [`${commits} transactions committed, and ${aborts} were aborted with error 1213.`]
          : []),
        ...(closed > 0 ? [`The lost gateway closed ${closed} sessions.`] : []),
      ],
    };
  };

  /** Closes all connections, without waiting for their statements. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort();
    await this.#resources.disposeAsync();
  }

  async #startPooled({ pooled, isReading = false }: Plan): Promise<void> {
    const hasLargeSchema = this.#stage.own?.isProduction === true;
    const joined = (index: number): string => (hasLargeSchema ? tableAt(index) : 'counter');
    const clients = await forEachIndex(
      this.#stage,
      pooled,
      'Opening idle connections',
      async (index) => {
        const client = await this.connect(`pooled-${index}`);
        await client.read(joined(index));
        return client;
      },
    );
    for (const [index, client] of clients.entries()) {
      const use = async (): Promise<void> => {
        if (!isReading) await client.insert();
        await client.read(joined(index));
      };
      this.repeat(client, use, pooled * TURN_MS, index * TURN_MS);
    }
  }

  async #startTransactions(count: number): Promise<void> {
    await forEachIndex(
      this.#stage,
      count,
      'Opening connections with a transaction',
      async (index) => {
        const client = await this.connect(`transaction-${index}`);
        const counter = index + 1;
        let commit = await client.begin(counter);
        const loop = async (): Promise<void> => {
          await this.#pause((TRANSACTION_MS * counter) / count);
          await commit();
          while (this.#continues(client)) {
            commit = await client.begin(counter);
            await this.#pause(TRANSACTION_MS);
            await commit();
          }
        };
        this.#loops.push(loop());
      },
    );
  }

  async #stop(): Promise<Requests> {
    await using _resources = this.#resources;
    const endedMs = this.#stage.now();
    this.#stopping.abort();
    await Promise.all(this.#loops);
    // Use every connection once more, because most have been idle since the fault.
    await forEachIndex(this.#stage, this.#clients.length, 'Checking connections', async (index) =>
      this.#clients[index]?.insert(),
    );
    return { startedMs: this.#startedMs, endedMs, all: this.#journal.requests };
  }

  #continues(client: FleetClient): boolean {
    return !this.#stopping.signal.aborted && !client.hasEnded;
  }

  #pause(ms: number): Promise<void> {
    const { slowdown = 1 } = this.#stage;
    return sleep(ms * slowdown, undefined, { signal: this.#stopping.signal }).catch(
      () => undefined,
    );
  }
}

/** Runs an action for each index, a few at a time, and shows the progress. */
export async function forEachIndex<T>(
  { note, signal }: Pick<DrillContext, 'note' | 'signal'>,
  count: number,
  topic: string,
  action: (index: number) => Promise<T>,
): Promise<T[]> {
  const progress = plainProgress(note);
  const results: T[] = [];
  const indexes = Array.from({ length: count }).keys();
  const work = async (): Promise<void> => {
    for (const index of indexes) {
      signal.throwIfAborted();
      progress.busy(topic, `${index + 1} of ${count}`);
      results[index] = await action(index);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  if (count > 0) progress.done(topic, `${count} of ${count}`);
  return results;
}
