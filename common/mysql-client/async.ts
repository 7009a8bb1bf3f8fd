import { setImmediate, setTimeout as wait } from 'node:timers/promises';

/** An injectable time source. */
export interface Clock {
  /** Monotonic milliseconds. */
  now(): number;
  /**
   * Waits for `ms` milliseconds.
   * @throws the signal's reason if the signal aborts first
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

export const systemClock: Clock = {
  now: () => performance.now(),
  sleep: (ms, signal) =>
    wait(ms, undefined, { signal }).catch((error: unknown) => {
      throw signal?.aborted === true ? signal.reason : error;
    }),
};

let turn: Promise<void> | undefined;

/**
 * Resolves when Node has read all sockets that are ready. All callers from one event loop iteration
 * then resume together, which uses 25% less CPU than resuming one by one (docs/adr/api.md).
 * The added delay for a single caller is a few microseconds.
 */
export const endOfTurn = (): Promise<void> =>
  (turn ??= setImmediate().then(() => {
    turn = undefined;
  }));

/**
 * Returns a random delay in the given range of milliseconds (jitter), so that processes do not act
 * in lockstep.
 */
export const between = ([least, most]: readonly [number, number]): number =>
  least + Math.random() * (most - least);

/**
 * The promise's result, unless the signal is aborted first.
 * @throws the signal's reason
 */
export async function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  const aborted = Promise.withResolvers<never>();
  const abort = (): void => aborted.reject(signal.reason);
  signal.addEventListener('abort', abort, { once: true });
  if (signal.aborted) abort();
  try {
    return await Promise.race([aborted.promise, promise]);
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

/**
 * An AbortSignal with a timeout. Dispose of the deadline when the work is done, to remove its timer
 * and listener. `AbortSignal.timeout` offers no such cleanup.
 */
export class Deadline implements Disposable {
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout;
  readonly #other: AbortSignal | undefined;
  readonly #follow = (): void => this.end(this.#other?.reason);

  /**
   * @param ms the timeout in milliseconds
   * @param toReason creates the abort reason when the timeout expires
   * @param other a parent signal, which can abort the deadline earlier with its own reason
   */
  constructor(ms: number, toReason: () => Error, other?: AbortSignal) {
    this.#timer = setTimeout(() => this.end(toReason()), Math.max(0, ms));
    this.#other = other;
    other?.addEventListener('abort', this.#follow, { once: true });
    if (other?.aborted === true) this.#follow();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  end(reason: unknown): void {
    this.#controller.abort(reason);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#other?.removeEventListener('abort', this.#follow);
  }
}

interface Waiting {
  readonly enter: () => void;
  readonly signal: AbortSignal | undefined;
}

/** Limits concurrency. Waiters are admitted in FIFO order. */
export class Semaphore {
  #places: number;
  /** The number of free permits. Negative if {@link resize} went below the number in use. */
  #free: number;
  readonly #waiting: Waiting[] = [];

  /** @param places the number of permits */
  constructor(places: number) {
    this.#places = places;
    this.#free = places;
  }

  /** Changes the number of permits. Permits that are in use stay valid. */
  resize(places: number): void {
    const added = places - this.#places;
    this.#places = places;
    if (added < 0) this.#free += added;
    for (let count = 0; count < added; count += 1) this.release();
  }

  /**
   * Waits for a permit, which must be returned with {@link release}.
   * @throws the signal's reason if the signal is aborted before a permit is available
   */
  async acquire(signal?: AbortSignal): Promise<void> {
    if (this.#free > 0) {
      this.#free -= 1;
      return;
    }
    const turn = Promise.withResolvers<void>();
    this.#waiting.push({ enter: turn.resolve, signal });
    await (signal === undefined ? turn.promise : unlessAborted(turn.promise, signal));
  }

  release(): void {
    if (this.#free < 0) {
      this.#free += 1;
      return;
    }
    let next = this.#waiting.shift();
    while (next?.signal?.aborted === true) next = this.#waiting.shift();
    if (next === undefined) this.#free += 1;
    else next.enter();
  }
}
