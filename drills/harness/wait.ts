import { TimeoutError, until, type Wait } from '../../common/async/wait.ts';

export interface WaitOptions extends Partial<Omit<Wait, 'what'>> {
  /** Returns details for the timeout's error message. */
  readonly why?: () => string;
}

/** Polls often enough to see a brief state, and fails if the condition throws. */
export const STRICT: WaitOptions = { everyMs: 10, failOnError: true };

/** Polling options with a long timeout, for operations that start or restart servers. */
export const SLOW = { timeoutMs: 180_000, everyMs: 200 } as const;

/**
 * Shorthand for {@link until}, with defaults for tests.
 * @param what describes the awaited condition in the timeout error, such as `mysql-0 to serve`
 * @param timeout the timeout in milliseconds, or options. Default: 20 seconds.
 * @throws TimeoutError with the last error as its cause
 */
export async function waitFor(
  what: string,
  holds: () => boolean | Promise<boolean>,
  timeout: number | WaitOptions = {},
  everyMs = 20,
): Promise<void> {
  const { why, ...options }: WaitOptions =
    typeof timeout === 'number' ? { timeoutMs: timeout } : timeout;
  const wait = { what: `Waiting for ${what}`, timeoutMs: 20_000, everyMs, ...options };
  try {
    // An untyped condition may return 0 or an empty string, which must not count as success.
    await until(wait, async () => (await holds()) || null);
  } catch (error) {
    if (why === undefined || !(error instanceof TimeoutError)) throw error;
    throw new TimeoutError(`${error.message} ${why()}`, { cause: error });
  }
}
