import { unlessAborted, withResolvers } from './async.ts';
import { classify } from './errors.ts';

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
    const response = withResolvers<A>();
    this.#queue.push({ write, signal, answer: response });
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
   * Callers that were just answered often write again at once. Waiting for them makes one large
   * transaction instead of two small ones. The wait is short where commits are quick.
   */
  async #gather(responded: number, commitMs: number): Promise<void> {
    const { size, gatherMs } = this.#pace;
    const expected = Math.min(size, this.#queue.length + responded);
    const all = withResolvers<void>();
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
      const responses =
        first !== undefined && second === undefined
          ? [await this.#sender.alone(first.write, first.signal)]
          : await this.#sender.together(batch.map(({ write }) => write));
      for (const [index, { answer: response }] of batch.entries())
        response.resolve(responses[index] as A);
      return true;
    } catch (error) {
      // The queue would only go to the same member.
      const isLost = ['leaving', 'superseded'].includes(classify(error));
      const failed = isLost ? [...batch, ...this.#queue.splice(0)] : batch;
      if (isLost || second === undefined)
        for (const { answer: response } of failed) response.reject(error);
      else this.#split(batch, error);
      return false;
    }
  }

  #split(batch: readonly Waiting<W, A>[], error: unknown): void {
    this.#sender.onSplit(error);
    for (const { write, signal, answer: response } of batch)
      if (!signal.aborted) response.resolve(this.#sender.alone(write, signal));
  }
}

/** The promise's result, or undefined after so many milliseconds. */
async function atMost<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  const over = withResolvers<undefined>();
  const timer = setTimeout(over.resolve, ms, undefined);
  const result = await Promise.race([promise, over.promise]);
  clearTimeout(timer);
  return result;
}
