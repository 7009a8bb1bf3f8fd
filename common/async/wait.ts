import { setTimeout as sleep } from 'node:timers/promises';

/** {@link until} reached its timeout. */
export class TimeoutError extends Error {}

/** What to wait for. Times are in milliseconds. */
export interface Wait {
  /** The beginning of "… timed out after 5000 ms". */
  readonly what: string;
  readonly timeoutMs: number;
  /** Pause between two looks; default 50. */
  readonly everyMs?: number;
  readonly signal?: AbortSignal;
}

/**
 * Looks until there is something to see.
 * @param look returns it, or null; a rejection counts as null
 * @throws TimeoutError when the time is up, with the last rejection as its cause
 */
export async function until<T>(
  { what, timeoutMs, everyMs = 50, signal }: Wait,
  look: () => Promise<T | null> | T | null,
): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    signal?.throwIfAborted();
    let cause: unknown;
    try {
      const seen = await look();
      if (seen !== null) return seen;
    } catch (error) {
      cause = error;
    }
    if (performance.now() >= endMs) {
      throw new TimeoutError(`${what} timed out after ${timeoutMs} ms.`, { cause });
    }
    await sleep(everyMs, undefined, signal && { signal });
  }
}
