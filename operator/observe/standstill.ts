/**
 * If a timer fires more than this many milliseconds late, the operator itself counts as stalled.
 */
export const LATE_MS = 200;

/**
 * Detects stalls of the operator's event loop, as when the machine sleeps, or the process is
 * suspended or overloaded. After a stall, timeouts fire before the waiting responses are read, so
 * every member would seem unresponsive.
 */
export class Standstill {
  #due: number | undefined;

  /** Sets the time at which the next check is due, on the monotonic clock, ms. */
  expect(due: number): void {
    this.#due = due;
  }

  /**
   * Returns how many milliseconds overdue this call is, or 0 if the delay is at most LATE_MS. Each
   * delay is reported only once.
   */
  check(now: number): number {
    const lateMs = this.#due === undefined ? 0 : now - this.#due;
    if (lateMs <= LATE_MS) return 0;
    this.#due = undefined;
    return lateMs;
  }
}

/**
 * A warning is logged when the operator's event loop stalls for this many milliseconds in total
 * within WINDOW_MS.
 */
const NOTICEABLE_MS = 1000;
const WINDOW_MS = 10_000;
/**
 * The warning about stalls is logged again only after this many milliseconds without noticeable
 * stalls.
 */
const QUIET_MS = 60_000;

/** Rate-limits the warning about stalls, which occur many times a minute on a busy machine. */
export class StandstillReport {
  #recent: readonly { readonly at: number; readonly ms: number }[] = [];
  #lastAt = -Infinity;

  /**
   * Records a stall of the operator.
   * @param now the time on a monotonic clock, ms
   * @returns the warning to log; undefined if the stalls are minor or were already reported
   */
  add(lateMs: number, now: number): string | undefined {
    this.#recent = [
      ...this.#recent.filter(({ at }) => at > now - WINDOW_MS),
      { at: now, ms: lateMs },
    ];
    const total = this.#recent.reduce((sum, { ms }) => sum + ms, 0);
    if (total < NOTICEABLE_MS) return undefined;
    const isUnreported = now - this.#lastAt > QUIET_MS;
    this.#lastAt = now;
    if (!isUnreported) return undefined;
    return (
      `This machine is overloaded: the operator was stalled for ${(total / 1000).toFixed(1)} s ` +
      `within the last ${WINDOW_MS / 1000} s, which delays the detection of a failed primary`
    );
  }
}
