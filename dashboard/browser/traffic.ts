import { MOMENT_MS, type Moment } from '../protocol.ts';

/** The traffic in a short time window. Rates are per second. */
export interface Sample {
  readonly reads: number;
  readonly writes: number;
  readonly held: number;
  readonly slowestRead: number;
  readonly slowestWrite: number;
}

const KEPT_MS = 90_000;

/** Stores the last 90 seconds of the test clients' traffic. */
export class TrafficMemory {
  readonly #moments = new Map<number, Moment>();

  /**
   * Stores the traffic of consecutive intervals.
   * @param from the start of the first interval, in Unix milliseconds
   */
  add(from: number, moments: readonly Moment[]): void {
    const first = Math.round(from / MOMENT_MS);
    moments.forEach((moment, index) => this.#moments.set(first + index, moment));
    // A Map iterates in insertion order, so the oldest entries come first.
    for (const key of this.#moments.keys()) {
      if (key * MOMENT_MS >= from - KEPT_MS) break;
      this.#moments.delete(key);
    }
  }

  /**
   * Aggregates the traffic in a time window.
   * @param at the end of the window
   * @param forMs the length of the window
   * @returns null if more than half of the window has no data
   */
  sample(at: number, forMs: number): Sample | null {
    const last = Math.floor(at / MOMENT_MS);
    const count = Math.max(1, Math.round(forMs / MOMENT_MS));
    const known = Array.from({ length: count }, (_, index) =>
      this.#moments.get(last - index),
    ).filter((moment) => moment !== undefined);
    if (known.length < count / 2) return null;
    const seconds = (known.length * MOMENT_MS) / 1000;
    const rate = (field: 'reads' | 'writes'): number =>
      known.reduce((total, moment) => total + moment[field], 0) / seconds;
    const most = (field: keyof Moment): number =>
      known.reduce((highest, moment) => Math.max(highest, moment[field]), 0);
    return {
      reads: rate('reads'),
      writes: rate('writes'),
      held: known[0]?.held ?? 0,
      slowestRead: most('slowestRead'),
      slowestWrite: most('slowestWrite'),
    };
  }
}
