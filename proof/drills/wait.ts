import { until } from '../../common/async/wait.ts';

/** Detects a hang. How long a step may take is up to the drill's bounds. */
const TIMEOUT_MS = 120_000;

/**
 * Polls for the effect of a fault.
 * @param poll returns it; null, false or a rejection means not yet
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
