import { unlessAborted } from '../async.ts';
import { classify } from '../errors.ts';

export interface BatchPace {
  /** Maximum number of writes per batch. */
  readonly size: number;
  /**
   * Maximum time that the next batch waits for the batch in flight, in milliseconds. This limits
   * the delay if a batch hangs.
   */
  readonly slowMs: number;
  /** Maximum time that a batch waits for more writes, in milliseconds. */
  readonly gatherMs: number;
}

/** Executes writes for {@link Batches}. */
export interface Sender<W, A> {
  /** Executes one write in its own transaction. */
  readonly alone: (write: W, signal: AbortSignal) => Promise<A>;
  /** Executes several writes atomically, and returns their results in the same order. */
  readonly together: (writes: readonly W[]) => Promise<readonly (A | Promise<A>)[]>;
  /** Called with the error when a batch has failed and its writes are retried individually. */
  readonly onSplit: (error: unknown) => void;
}

interface Waiting<W, A> {
  readonly write: W;
  readonly signal: AbortSignal;
  readonly response: PromiseWithResolvers<A>;
}

/**
 * Batches concurrent writes into shared transactions. If no batch is in flight, a write is sent
 * immediately. Otherwise it is queued, and the queued writes form the next batch.
 */
export class Batches<W, A> {
  readonly #sender: Sender<W, A>;
  readonly #pace: BatchPace;
  #isBusy = false;
  #queue: Waiting<W, A>[] = [];
  /** Notifies {@link #gather} of each new write. */
  #onAdd: (() => void) | undefined;

  constructor(sender: Sender<W, A>, pace: BatchPace) {
    this.#sender = sender;
    this.#pace = pace;
  }

  /**
   * Executes a write, possibly in a batch. The writes of a failed batch are immediately retried one
   * by one. If the MySQL member has become unavailable, however, the batch and all queued writes
   * fail.
   * @param signal cancels this write without affecting the rest of its batch
   * @throws the error from `Sender.alone`, or the failed batch's error if the member is unavailable
   */
  add(write: W, signal: AbortSignal): Promise<A> {
    const response = Promise.withResolvers<A>();
    this.#queue.push({ write, signal, response });
    this.#onAdd?.();
    void this.#next();
    return unlessAborted(response.promise, signal);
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
   * Delays the next batch briefly, because callers that have just received a result often write
   * again immediately. Including their writes produces one large transaction instead of two small
   * ones. The delay is at most twice the last commit's duration.
   */
  async #gather(responded: number, commitMs: number): Promise<void> {
    const { size, gatherMs } = this.#pace;
    const expected = Math.min(size, this.#queue.length + responded);
    const all = Promise.withResolvers<void>();
    this.#onAdd = () => {
      if (this.#queue.length >= expected) all.resolve();
    };
    this.#onAdd();
    await atMost(Math.min(gatherMs, 2 * commitMs), all.promise);
  }

  /**
   * Sends a batch and settles the promise of each write. Never rejects.
   * @returns whether the batch was committed
   */
  async #send(batch: readonly Waiting<W, A>[]): Promise<boolean> {
    const [first, second] = batch;
    try {
      const responses =
        first !== undefined && second === undefined
          ? [await this.#sender.alone(first.write, first.signal)]
          : await this.#sender.together(batch.map(({ write }) => write));
      for (const [index, { response }] of batch.entries()) response.resolve(responses[index] as A);
      return true;
    } catch (error) {
      // If the member is lost, fail the queued writes too, because they would go to the same
      // member.
      const isLost = ['leaving', 'superseded'].includes(classify(error));
      const failed = isLost ? [...batch, ...this.#queue.splice(0)] : batch;
      if (isLost || second === undefined) for (const { response } of failed) response.reject(error);
      else this.#split(batch, error);
      return false;
    }
  }

  #split(batch: readonly Waiting<W, A>[], error: unknown): void {
    this.#sender.onSplit(error);
    for (const { write, signal, response } of batch)
      if (!signal.aborted) response.resolve(this.#sender.alone(write, signal));
  }
}

/** Returns the promise's result, or undefined if it takes longer than `ms` milliseconds. */
async function atMost<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  const over = Promise.withResolvers<undefined>();
  const timer = setTimeout(over.resolve, ms, undefined);
  const result = await Promise.race([promise, over.promise]);
  clearTimeout(timer);
  return result;
}
