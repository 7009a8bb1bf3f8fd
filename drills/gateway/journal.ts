import { reasonOf } from '../../common/terminal/reports.ts';
import { checkHistory } from '../api/history/check.ts';
import {
  formatHistory,
  type End,
  type Entry,
  type Invocation,
  type ObservedRow,
} from '../api/history/file-format.ts';
import { countsOf, type ViolationCounts } from '../api/history/violation.ts';
import { isWrite, type TimedRequest } from '../api/load/requests.ts';
import type { Clients, Reports, Stage } from '../scenario.ts';
import { onPrimary } from './database.ts';
import { describeRecoveries } from './recoveries.ts';

/** The request timeout. It exceeds the longest time that the gateway holds a statement. */
export const REQUEST_MS = 120_000;

export type Operation = Pick<Invocation, 'action' | 'row' | 'value' | 'id' | 'newest'>;
type Result = Pick<End, 'id' | 'rows'>;

/**
 * Sends one request, and records its operations. A transaction has several operations.
 * @param send resolves to one result per operation, in order
 * @returns the results of `send`
 * @throws any error of `send`
 */
export type Send = (
  operations: readonly [Operation, ...Operation[]],
  send: () => Promise<readonly Result[]>,
) => Promise<readonly Result[]>;

export interface Client {
  /** The client's name. Its rows are named `NAME 1`, `NAME 2`, and so on. */
  readonly name: string;
  /** Runs one round of requests. Called repeatedly until the drill ends or a round throws. */
  readonly round: (send: Send, row: () => string) => Promise<void>;
}

interface Workload {
  readonly clients: readonly Client[];
  /** A query for the `id`, `name` and `value` of all rows that the clients wrote. */
  readonly finalRows: string;
  /** Disposed when the clients have stopped. */
  readonly resources: AsyncDisposable;
}

/** Records the requests of all clients. */
export class Journal {
  readonly requests: TimedRequest[] = [];
  readonly #entries: (Invocation | End)[] = [];
  readonly #now: () => number;
  readonly #reports: Reports;
  #operations = 0;

  constructor(now: () => number, reports: Reports) {
    this.#now = now;
    this.#reports = reports;
  }

  /**
   * Returns a function that sends and records the requests of one client.
   * @param excuse classifies a request's error. For an error that the drill tolerates, it returns
   * the outcome to record in the history: `fail` or `unknown`. Tolerated errors do not count as
   * failed requests.
   */
  senderFor(process: string, excuse?: (error: unknown) => 'fail' | 'unknown' | undefined): Send {
    return async (operations, send) => {
      const startedMs = this.#now();
      const ops = operations.map((operation) => {
        const op = (this.#operations += 1);
        this.#write({ type: 'invoke', op, process, time: startedMs, ...operation });
        return op;
      });
      const end = (
        results: readonly Result[],
        failure: string | null,
        excused?: End['type'],
      ): void => {
        const endedMs = this.#now();
        const outcome =
          failure === null ? { type: 'ok' as const } : { type: excused ?? 'unknown', why: failure };
        for (const [index, op] of ops.entries())
          this.#write({ ...outcome, op, process, time: endedMs, ...results[index] });
        if (excused !== undefined) return;
        const [{ action }] = operations;
        const request = { action, worker: process, startedMs, endedMs, failure, connection: null };
        this.requests.push(request);
        this.#reports.onEnd(request);
      };
      try {
        const results = await send();
        end(results, null);
        return results;
      } catch (error) {
        end([], reasonOf(error), excuse?.(error));
        throw error;
      }
    };
  }

  /** The history checker's verdict on one client's part of the history. */
  check(client: string, finalRows: readonly ObservedRow[]): ViolationCounts {
    const entries: readonly Entry[] = this.#entries.filter(({ process }) => process === client);
    const rows = finalRows.filter(([, name]) => name?.startsWith(`${client} `));
    const { wrong } = checkHistory(formatHistory(client, entries, { time: this.#now(), rows }));
    return countsOf(wrong.map(({ kind }) => kind));
  }

  /** Formats the result of `check` as a sentence, with the client's write and error counts. */
  describe(client: string, finalRows: readonly ObservedRow[]): string {
    const { lost, duplicated, wrongReads } = this.check(client, finalRows);
    const requests = this.requests.filter(({ worker }) => worker === client);
    const succeeded = requests.filter(({ failure }) => failure === null);
    return (
      `${client}: ${succeeded.filter(isWrite).length} acknowledged writes, ` +
      `${requests.length - succeeded.length} errors, ${lost} lost, ${duplicated} duplicated, ` +
      `${wrongReads} wrong reads.`
    );
  }

  #write(entry: Invocation | End): void {
    this.#entries.push(entry);
    this.#reports.write(entry);
  }
}

/** Runs the clients until the drill stops them. A client ends at its first error. */
export function runClients(stage: Stage, reports: Reports, workload: Workload): Clients {
  const { clients, finalRows, resources } = workload;
  const journal = new Journal(stage.now, reports);
  const startedMs = stage.now();
  const stopping = new AbortController();
  const running = clients.map(async ({ name, round }) => {
    const send = journal.senderFor(name);
    let rows = 0;
    try {
      while (!stopping.signal.aborted) await round(send, () => `${name} ${(rows += 1)}`);
    } catch (error) {
      if (!stage.signal.aborted) stage.note(`${name} failed: ${reasonOf(error)}`);
    }
  });
  return {
    stop: async () => {
      const endedMs = stage.now();
      stopping.abort();
      await Promise.all(running);
      await resources[Symbol.asyncDispose]();
      return { startedMs, endedMs, all: journal.requests };
    },
    inspect: async () => {
      const rows = (await onPrimary(stage, finalRows)).map((row): ObservedRow => [
        Number(row['id']),
        String(row['name']),
        Number(row['value']),
      ]);
      const results = clients.map(({ name }) => journal.describe(name, rows));
      return { rows, evidence: [await describeRecoveries(stage), ...results], complaints: [] };
    },
  };
}
