import { until } from '../../common/async/wait.ts';

/** This timeout only detects hangs. The drill's bounds limit how long a step may take. */
const TIMEOUT_MS = 120_000;

/**
 * Polls for the effect of a fault.
 * @param poll returns the result. Null, false or a rejection means that polling continues.
 * @throws TimeoutError after two minutes
 */
export const waitUntil = <T>(
  { signal, everyMs = 50 }: { readonly signal: AbortSignal; readonly everyMs?: number },
  what: string,
  poll: () => Promise<T | null | false> | T | null | false,
): Promise<T> =>
  until<T>({ what, timeoutMs: TIMEOUT_MS, everyMs, signal }, async () => {
    const seen = await poll();
    return seen === false ? null : seen;
  });
