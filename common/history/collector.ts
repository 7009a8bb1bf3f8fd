import { entryOf, processIn, type SourceEvent } from './classify.ts';
import type { HistoryEntry } from './entry.ts';
import type { Recorder } from './recorder.ts';
import { identityOf } from './retention.ts';

/** The interval between polls of the sources, ms. */
export const COLLECT_MS = 5000;

/** Records the events of layers that do not write to the history themselves. */
export class Collector {
  readonly #recorder: Recorder;
  /** The events that each source has reported last. */
  readonly #seen = new Map<string, ReadonlySet<string>>();
  #redisMaster: string | undefined;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  /** Records those of a source's recent events that it has not reported before. */
  take(source: string, entries: readonly HistoryEntry[]): void {
    const seen = this.#seen.get(source);
    for (const entry of entries) if (!seen?.has(identityOf(entry))) this.#recorder.record(entry);
    this.#seen.set(source, new Set(entries.map(identityOf)));
  }

  /**
   * Records the `events` in the status of a backup process, reader or keepalived agent. Never rejects.
   * @param process the process for the events that name none
   */
  async takeStatus(process: string, status: Promise<unknown>): Promise<void> {
    try {
      const { events } = (await status) as { readonly events: readonly SourceEvent[] };
      const about = ({ code, text }: SourceEvent): string =>
        (code.startsWith('VIRTUAL_IP_') ? processIn(text) : undefined) ?? process;
      this.take(
        process,
        events.map((event) => entryOf(about(event), event)),
      );
    } catch {
      // A process that does not respond still has its events at the next poll.
    }
  }

  /**
   * Records a change of the Redis master. Never rejects. To save CPU, the other Sentinels are queried
   * only if the first one does not confirm the known master.
   * @param sentinels for each Sentinel, a query for the name of the master
   */
  async followRedis(sentinels: readonly (() => Promise<string | undefined>)[]): Promise<void> {
    const { stored } = this.#recorder;
    if (stored === undefined) return;
    const known =
      this.#redisMaster ?? stored.findLast(({ code }) => code === 'REDIS_MASTER_CHANGED')?.process;
    // Each poll starts with a random Sentinel, because one that is cut off reports an old master.
    const queries = sentinels.map((query) => () => query().catch(() => undefined));
    const [chosen] = queries.splice(Math.floor(Math.random() * queries.length), 1);
    const first = await chosen?.();
    if (first !== undefined && first === known) return;
    const votes = [first, ...(await Promise.all(queries.map((query) => query())))];
    const master = votes.find(
      (name) => votes.filter((other) => other === name).length > votes.length / 2,
    );
    if (master === undefined || master === known) return;
    this.#redisMaster = master;
    const text = `${master} is the Redis master${known === undefined ? '' : `, instead of ${known}`}`;
    const at = new Date().toISOString();
    this.#recorder.record(entryOf(master, { at, code: 'REDIS_MASTER_CHANGED', text }));
  }
}
