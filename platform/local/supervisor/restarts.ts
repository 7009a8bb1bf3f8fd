/** The delay before each consecutive restart, in milliseconds. The last value repeats. */
const PAUSES_MS: readonly number[] = [0, 500, 1000, 2000, 4000, 8000, 15_000];

/** The backoff is reset once a process has been responsive for this many milliseconds. */
const HEALTHY_MS = 10_000;

/** Counts the exits of a process, and computes the backoff before each restart. */
export class Restarts {
  #count = 0;
  /** The number of failures since the process was last responsive for {@link HEALTHY_MS}. */
  #failures = 0;

  /** The total number of restarts. */
  get count(): number {
    return this.#count;
  }

  /**
   * Records that the process has exited.
   * @param respondedMs milliseconds since its first response, or 0 if it never responded
   * @param asked `restart` if its exit code requests a restart
   * @returns the delay before the next start, in milliseconds
   */
  pauseAfter(respondedMs: number, asked: 'restart' | 'nothing'): number {
    this.#count += 1;
    if (respondedMs >= HEALTHY_MS) this.#failures = 0;
    if (asked === 'restart') return 0;
    this.#failures += 1;
    return PAUSES_MS[Math.min(this.#failures, PAUSES_MS.length) - 1] ?? 0;
  }
}
