import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Polls until a condition holds.
 * @param what for the error, such as `mysql-0 to serve`
 * @param holds false or an error means not yet
 * @throws Error after `timeoutMs`, with the last error as cause
 */
export async function waitFor(
  what: string,
  holds: () => boolean | Promise<boolean>,
  timeoutMs = 20_000,
  everyMs = 20,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  let cause: unknown;
  while (performance.now() < deadline) {
    try {
      if (await holds()) return;
      cause = undefined;
    } catch (error) {
      cause = error;
    }
    await sleep(everyMs);
  }
  throw new Error(`Waited ${timeoutMs} ms for ${what}`, { cause });
}
