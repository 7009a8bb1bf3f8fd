import type { CpuUse } from '../../../common/system/processes.ts';

/**
 * If two health polls are further apart than this, the supervisor itself is running late. The
 * excess is not added to the time for which the monitored process has been unresponsive.
 */
const LATE_MS = 300;
/**
 * If two health polls are further apart than this, the supervisor assumes that it was itself
 * suspended. The monitored process is not at fault, so its unresponsive time is reset to zero.
 */
const STALL_MS = 750;
/** How long an unresponsive process must be idle before it counts as frozen. */
export const OBSERVED_MS = 1000;
/** A process that uses less CPU time than this during `OBSERVED_MS` is frozen. */
const WORKING_MS = 30;

/**
 * Tracks how long a process has not responded, and whether it is using CPU. All times are in
 * milliseconds.
 */
export class Silence {
  #heardAt: number;
  #lookedAt: number;
  /** When the process became almost idle, and its CPU time at that moment. */
  #idle: { readonly since: number; readonly usedMs: number } | undefined;

  /** The process's CPU time when it was first found unresponsive. */
  #usedBeforeMs: number | undefined;

  /** @param silentMs how long the process has already not responded */
  constructor(now: number, silentMs = 0) {
    this.#heardAt = now - silentMs;
    this.#lookedAt = now;
  }

  /** Records a response from the process. */
  heard(now: number): void {
    this.#heardAt = Math.max(this.#heardAt, now);
    this.#idle = undefined;
    this.#usedBeforeMs = undefined;
  }

  /**
   * Returns how long the process has not responded. Call this method every 250 ms, because a longer
   * gap between calls is attributed to a stall of the supervisor.
   */
  poll(now: number): number {
    if (now - this.#lookedAt > STALL_MS) this.heard(now);
    else this.#heardAt = Math.min(now, this.#heardAt + Math.max(0, now - this.#lookedAt - LATE_MS));
    this.#lookedAt = now;
    return Math.max(0, now - this.#heardAt);
  }

  /**
   * Whether the process is waiting for a CPU, and has had too little CPU time to respond within
   * `timeoutMs`.
   */
  isStarved({ usedMs, isRunnable }: CpuUse, timeoutMs: number): boolean {
    this.#usedBeforeMs ??= usedMs;
    if (isRunnable) this.#idle = undefined;
    return isRunnable && usedMs - this.#usedBeforeMs < timeoutMs / 4;
  }

  /**
   * Whether the process has used almost no CPU for `OBSERVED_MS`.
   * @param usedMs its total CPU time since it started
   */
  isFrozen(now: number, usedMs: number): boolean {
    if (this.#idle === undefined || usedMs - this.#idle.usedMs >= WORKING_MS)
      this.#idle = { since: now, usedMs };
    return now - this.#idle.since >= OBSERVED_MS;
  }
}
