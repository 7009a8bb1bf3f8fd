import { setTimeout as sleep } from 'node:timers/promises';

const WARM_UP_MS = 1000;
/** How long writes continue after they have resumed, to detect a second stall. */
const AFTER_MS = 1000;
const TIMEOUT_MS = 120_000;

/** Milliseconds since 1970, to compare with the events of other processes. */
export const wallClock = (): number => performance.timeOrigin + performance.now();

export interface WriteGap {
  /** The time of the kill, from {@link wallClock}. */
  readonly killedAt: number;
  /** The longest time between two acknowledgments after the kill, ms. */
  readonly pauseMs: number;
  /** The time of the acknowledgment that ended the longest pause after the kill. */
  readonly resumedAt: number;
}

/**
 * Kills a primary while one client writes continuously.
 * @param write resolves when a write is acknowledged, after reconnecting and retrying if necessary
 * @throws any error of `write`
 */
export async function writeThroughKill(
  pid: number,
  write: (signal: AbortSignal) => Promise<unknown>,
  outer: AbortSignal,
): Promise<WriteGap> {
  const signal = AbortSignal.any([outer, AbortSignal.timeout(TIMEOUT_MS)]);
  let killedAt = Infinity;
  let doneAt = Infinity;
  let longest = { ms: 0, endedAt: Infinity };
  const kill = async (): Promise<void> => {
    await sleep(WARM_UP_MS, undefined, { signal });
    killedAt = wallClock();
    process.kill(pid, 'SIGKILL');
  };
  const writeOn = async (): Promise<void> => {
    for (let last = wallClock(); last < Math.max(doneAt, longest.endedAt + AFTER_MS);) {
      signal.throwIfAborted();
      await write(signal);
      const now = wallClock();
      if (now > killedAt && now - last > longest.ms) longest = { ms: now - last, endedAt: now };
      last = now;
    }
  };
  await Promise.all([kill().finally(() => (doneAt = wallClock())), writeOn()]);
  return { killedAt, pauseMs: longest.ms, resumedAt: longest.endedAt };
}
