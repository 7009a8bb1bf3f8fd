import type { CpuUse } from '../../../common/system/processes.ts';

/**
 * If two polls are further apart than this, the supervisor's own probes are late too, so the excess
 * is not counted against the process.
 */
const LATE_MS = 300;
/**
 * If two polls are further apart than this, the supervisor itself was suspended, and the
 * measurement restarts.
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

  /** @param now the time from which the process is expected to respond */
  constructor(now: number) {
    this.#heardAt = now;
    this.#lookedAt = now;
  }

  /** Records a response from the process. */
  heard(now: number): void {
    this.#heardAt = Math.max(this.#heardAt, now);
    this.#idle = undefined;
    this.#usedBeforeMs = undefined;
  }

  /**
   * Must be called every 250 ms.
   * @returns the time without a response
   */
  look(now: number): number {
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

  /** @param usedMs the CPU time that the process has used since it started */
  isFrozen(now: number, usedMs: number): boolean {
    if (this.#idle === undefined || usedMs - this.#idle.usedMs >= WORKING_MS)
      this.#idle = { since: now, usedMs };
    return now - this.#idle.since >= OBSERVED_MS;
  }
}
