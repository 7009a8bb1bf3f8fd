import { PACE } from './pace.ts';

/** Tracks whether anything uses a topology, and the wait for current polls after a rest. */
export class Rest {
  /** Defined from the end of a rest until the members have responded, or have had time to. */
  waking: Promise<void> | undefined;
  #usedAt = performance.now();
  #hasRested = false;
  #endWaking: (() => void) | undefined;

  /** Whether nothing has used the topology for a while. */
  get isUnused(): boolean {
    return performance.now() - this.#usedAt >= PACE.awake;
  }

  /** Records that a poll was put off. */
  begin(): void {
    this.#hasRested = true;
  }

  /** Records a use. @returns true if it ends a rest, so that the members must be polled now */
  use(): boolean {
    this.#usedAt = performance.now();
    if (!this.#hasRested) return false;
    this.#hasRested = false;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(() => this.awake(), PACE.waking);
    this.waking = promise;
    this.#endWaking = () => {
      clearTimeout(timer);
      resolve();
    };
    return true;
  }

  /** Ends the wait for current polls. */
  awake(): void {
    this.#endWaking?.();
    this.waking = undefined;
    this.#endWaking = undefined;
  }
}
