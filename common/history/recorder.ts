import { entryOf } from './classify.ts';
import type { HistoryEntry } from './entry.ts';
import { KEPT, withEvents } from './retention.ts';
import type { StoredHistory, UpdateHistory } from './stored.ts';

/** Events that occur within this time are written together, ms. */
const BATCH_MS = 200;
/** The longest time that a write is postponed, and the pause after a failed write, ms. */
const RETRY_MS = 5000;
/** If the store is unavailable, the queue is compacted at this length. */
const QUEUE_LIMIT = 2 * (KEPT.failovers + KEPT.others);

/** Options for {@link Recorder}. */
export interface RecorderOptions {
  /** The name of this process. */
  readonly name: string;
  readonly update: UpdateHistory;
  /** The minimum interval between writes, unless one has a change of the primary, ms. */
  readonly intervalMs: number;
  /** While this returns true, writes are postponed for up to five seconds. */
  readonly isBusy?: () => boolean;
  /** Called when writes begin to fail. They are retried. */
  readonly failed: (error: Error) => void;
}

/** Writes events to a history in the background, in batches. */
export class Recorder {
  readonly #options: RecorderOptions;
  #queue: HistoryEntry[] = [];
  #stored: readonly HistoryEntry[] | undefined;
  #timer: NodeJS.Timeout | undefined;
  #dueAt = Infinity;
  #wroteAt = -Infinity;
  #writing: Promise<void> = Promise.resolve();
  #isFailing = false;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  /** The history as of the last write; undefined before the first. */
  get stored(): readonly HistoryEntry[] | undefined {
    return this.#stored;
  }

  /** Queues an event. Does no I/O, and never throws. */
  record(entry: HistoryEntry): void {
    this.#queue.push(entry);
    if (this.#queue.length > QUEUE_LIMIT) this.#queue = [...withEvents([], this.#queue)];
    const dueAt = Math.max(performance.now() + BATCH_MS, this.#wroteAt + this.#options.intervalMs);
    this.#schedule(entry.failover === undefined ? dueAt : performance.now());
  }

  /** Writes the queued events now. Never rejects. */
  flush(): Promise<void> {
    clearTimeout(this.#timer);
    this.#dueAt = Infinity;
    return (this.#writing = this.#writing.then(() => this.#write()));
  }

  /** Reads the history as it is stored now. It is empty if that fails. */
  async read(): Promise<readonly HistoryEntry[]> {
    await (this.#writing = this.#writing.then(() => this.#write({ evenIfEmpty: true })));
    return this.#stored ?? [];
  }

  #schedule(dueAt: number): void {
    if (dueAt >= this.#dueAt) return;
    this.#dueAt = dueAt;
    const attempt = (): void => {
      const mayWait = performance.now() < dueAt + RETRY_MS;
      if (mayWait && this.#options.isBusy?.() === true)
        this.#timer = setTimeout(attempt, BATCH_MS).unref();
      else void this.flush();
    };
    clearTimeout(this.#timer);
    this.#timer = setTimeout(attempt, Math.max(0, dueAt - performance.now())).unref();
  }

  async #write({ evenIfEmpty = false } = {}): Promise<void> {
    const batch = this.#queue.splice(0);
    if (batch.length === 0 && !evenIfEmpty) return;
    this.#wroteAt = performance.now();
    try {
      this.#stored = await this.#options.update((stored) =>
        withEvents(stored.entries, [...this.#damageIn(stored), ...batch]),
      );
      this.#isFailing = false;
    } catch (error) {
      this.#queue.unshift(...batch);
      this.#schedule(performance.now() + RETRY_MS);
      const isNew = !this.#isFailing;
      this.#isFailing = true;
      if (isNew) this.#options.failed(error as Error);
    }
  }

  #damageIn({ damaged }: StoredHistory): readonly HistoryEntry[] {
    if (damaged === 0) return [];
    const at = new Date().toISOString();
    const text = `Damaged entries discarded from the history: ${damaged}`;
    return [entryOf(this.#options.name, { at, code: 'HISTORY_DAMAGED', text, isWarning: true })];
  }
}
