import type { CpuUse } from '../../../common/system/processes.ts';

/** An observer that needs longer between two looks delays its own probes. The excess does not count. */
const LATE_MS = 300;
/** Above this time between two looks the observer itself must have slept, and blames nobody. */
const STALL_MS = 750;
/** How long a silent process is observed before it counts as frozen. */
export const OBSERVED_MS = 1000;
/** A process that uses less processor time than this meanwhile is frozen. */
const WORKING_MS = 30;

/** How long a process has not answered, and whether it works. All times are in milliseconds. */
export class Silence {
  #heardAt: number;
  #lookedAt: number;
  /** Since when, and from what processor time on, it has hardly worked. */
  #idle: { readonly since: number; readonly usedMs: number } | undefined;

  /** Its CPU time when it was first found silent. */
  #usedBeforeMs: number | undefined;

  /** The process is expected to answer from now on. */
  constructor(now: number) {
    this.#heardAt = now;
    this.#lookedAt = now;
  }

  /** The process answered. */
  heard(now: number): void {
    this.#heardAt = Math.max(this.#heardAt, now);
    this.#idle = undefined;
    this.#usedBeforeMs = undefined;
  }

  /** Must be called every 250 ms. @returns the time without an answer */
  look(now: number): number {
    if (now - this.#lookedAt > STALL_MS) this.heard(now);
    else this.#heardAt = Math.min(now, this.#heardAt + Math.max(0, now - this.#lookedAt - LATE_MS));
    this.#lookedAt = now;
    return Math.max(0, now - this.#heardAt);
  }

  /** Whether it waits for a CPU, and has had too little time on one to respond within `timeoutMs`. */
  isStarved({ usedMs, isRunnable }: CpuUse, timeoutMs: number): boolean {
    this.#usedBeforeMs ??= usedMs;
    if (isRunnable) this.#idle = undefined;
    return isRunnable && usedMs - this.#usedBeforeMs < timeoutMs / 4;
  }

  /** @param usedMs processor time that the process has used since its start */
  isFrozen(now: number, usedMs: number): boolean {
    if (this.#idle === undefined || usedMs - this.#idle.usedMs >= WORKING_MS)
      this.#idle = { since: now, usedMs };
    return now - this.#idle.since >= OBSERVED_MS;
  }
}
