import type { FileStep, IoCounters } from '../mysql/status/file-io.ts';

/* Times the file operations that the Performance Schema does not show, from successive samples. */

/** Checkpoints, and counters that are read one after the other, can add this many operations. */
const NOISE = 8;
/** Group commit has three stages, so at most this many groups can be ahead of a commit. */
const GROUPS_AHEAD = 3;

/** Times InnoDB's background reads or writes. */
export class PendingPages {
  #first: (IoCounters & { readonly at: number }) | undefined;

  /** Returns how long operations have been pending while none has finished, ms. */
  lastingMs(counters: IoCounters, now: number): number {
    const first = this.#first;
    const isPending = counters.pending > 0;
    if (isPending && first?.pages === counters.pages && counters.started - first.started < NOISE)
      return now - first.at;
    this.#first = isPending ? { ...counters, at: now } : undefined;
    return 0;
  }
}

/** Times DDL statements while they open, rename or delete a file. */
export class PendingSteps {
  /** Whether DDL in its commit has made progress between the last two samples. */
  isCommitAdvancing = false;
  #steps = new Map<string, { readonly since: number; readonly commits: number }>();

  /**
   * Returns the duration of the oldest step, ms. DDL deletes files at the end of its commit. Until
   * later commits have overtaken it, it may instead be queued behind a large one, and is not timed.
   * @param hasCommitted whether any commit has finished since the last sample
   */
  lastingMs(steps: readonly FileStep[], hasCommitted: boolean, now: number): number {
    this.isCommitAdvancing =
      this.#steps.size > 0 &&
      steps.some(({ id, isCommitting }) => isCommitting && !this.#steps.has(id));
    this.#steps = new Map(
      steps.map(({ id, isCommitting }) => {
        const { since, commits } = this.#steps.get(id) ?? { since: now, commits: 0 };
        const mayBeQueued = isCommitting && commits <= GROUPS_AHEAD;
        return [id, { since: mayBeQueued ? now : since, commits: commits + Number(hasCommitted) }];
      }),
    );
    return Math.max(0, ...[...this.#steps.values()].map(({ since }) => now - since));
  }
}
