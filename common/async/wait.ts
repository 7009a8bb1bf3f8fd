import { setTimeout as sleep } from 'node:timers/promises';

/** Thrown when {@link until} times out. */
export class TimeoutError extends Error {}

/** Options for {@link until}. */
export interface Wait {
  /** The operation's name, for the message "<what> timed out after 5000 ms". */
  readonly what: string;
  readonly timeoutMs: number;
  /** The polling interval. Default: 50. */
  readonly everyMs?: number;
  readonly signal?: AbortSignal;
  /** Rethrows the first error of a poll. By default, polling continues after an error. */
  readonly failOnError?: boolean;
}

type NotYet = null | undefined | false;

/**
 * Polls until a value is available.
 * @param poll returns the value, or null, undefined or false to poll again
 * @throws TimeoutError with the last rejection as its cause
 */
export async function until<T extends object | string | number | boolean>(
  { what, timeoutMs, everyMs = 50, signal, failOnError = false }: Wait,
  poll: () => Promise<T | NotYet> | T | NotYet,
): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    signal?.throwIfAborted();
    let cause: unknown;
    try {
      const seen = await poll();
      if (seen !== null && seen !== undefined && seen !== false) return seen;
    } catch (error) {
      if (failOnError) throw error;
      cause = error;
    }
    if (performance.now() >= endMs) {
      throw new TimeoutError(`${what} timed out after ${timeoutMs} ms.`, { cause });
    }
    await sleep(everyMs, undefined, signal && { signal });
  }
}

const EARLY_MS = 2;

/**
 * Waits until the monotonic clock reaches a multiple of `everyMs`, or until the signal aborts.
 * Periodic tasks that wait this way share their wakeups, which dominate the CPU use of an idle process.
 * @param options with `ref: false`, the wait does not keep the process alive
 */
export async function untilTick(
  everyMs: number,
  signal: AbortSignal,
  { ref = true } = {},
): Promise<void> {
  // A timer can fire a little early, which must not count as the next tick.
  const delayMs = everyMs - ((performance.now() + EARLY_MS) % everyMs) + EARLY_MS;
  await sleep(delayMs, undefined, { signal, ref }).catch(() => undefined);
}
