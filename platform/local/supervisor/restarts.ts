/** Milliseconds before the first, second, … restart in a row; the last one is repeated. */
const PAUSES_MS: readonly number[] = [0, 500, 1000, 2000, 4000, 8000, 15_000];

/** After so many milliseconds of answering, the next end counts as the first one again. */
const HEALTHY_MS = 10_000;

/** Counts the ends of a process, and says how long to wait before each restart. */
export class Restarts {
  #count = 0;
  /** Ends since the process last answered for {@link HEALTHY_MS}. */
  #failures = 0;

  /** All restarts so far. */
  get count(): number {
    return this.#count;
  }

  /**
   * The process has ended.
   * @param respondedMs milliseconds since its first answer; 0 when it never answered
   * @param asked `restart`: its exit code asks for a restart
   * @returns milliseconds before the next start
   */
  pauseAfter(respondedMs: number, asked: 'restart' | 'nothing'): number {
    this.#count += 1;
    if (respondedMs >= HEALTHY_MS) this.#failures = 0;
    if (asked === 'restart') return 0;
    this.#failures += 1;
    return PAUSES_MS[Math.min(this.#failures, PAUSES_MS.length) - 1] ?? 0;
  }
}
