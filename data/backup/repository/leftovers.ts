import { timeText } from './catalog.ts';
import type { Repository } from './repository.ts';

/**
 * How many files of each kind make an upload cost twice as much. restic requests every lock twice in
 * an upload that otherwise has 15 requests. It lists the snapshots, and reads them from its cache.
 */
const DOUBLING = { locks: 7, snapshots: 2000 } as const;

/**
 * Bounds the load on a repository that refuses deletions. Each upload then leaves files that all
 * later ones must read, and restic cannot upload without a lock. So the interval between uploads
 * grows as their cost does, which keeps the cost per hour constant.
 */
export class Leftovers {
  readonly #repository: Repository;
  readonly #uploadMs: number;
  readonly #counts = { locks: 0, snapshots: 0 };
  /** When an upload last ended (Unix ms). */
  #endedAt = 0;

  /** @param uploadMs the ordinary interval */
  constructor(repository: Repository, uploadMs: number) {
    this.#repository = repository;
    this.#uploadMs = uploadMs;
  }

  get #pauseMs(): number {
    const { locks, snapshots } = this.#counts;
    const more = locks / DOUBLING.locks + Math.floor(snapshots / DOUBLING.snapshots);
    return more === 0 ? 0 : this.#uploadMs * (1 + more);
  }

  /** Whether the next regular upload must wait. */
  get isPausing(): boolean {
    return Math.abs(Date.now() - this.#endedAt) < this.#pauseMs;
  }

  /** Undefined while restic can delete its locks. */
  get problem(): string | undefined {
    const { locks } = this.#counts;
    if (locks === 0) return undefined;
    return (
      `restic cannot delete its locks in ${this.#repository.location} (${locks} so far). Each one ` +
      `slows all later uploads, so the next waits until ${timeText(this.#endedAt + this.#pauseMs)}. ` +
      'Allow deletions there, and run npx holdfast backup.'
    );
  }

  /** Runs an upload, which calls its argument if it leaves its lock behind. */
  async around<T>(upload: (onLockLeft: () => void) => Promise<T>): Promise<T> {
    const seen = { isLeft: false };
    try {
      const result = await upload(() => (seen.isLeft = true));
      if (!seen.isLeft && this.#counts.locks > 0) {
        this.#counts.locks = 0;
        await this.#repository.unlock().catch(() => undefined);
      }
      return result;
    } finally {
      if (seen.isLeft) await this.#count('locks');
      this.#endedAt = Date.now();
    }
  }

  async notePrune(hasFailed: boolean): Promise<void> {
    if (hasFailed) await this.#count('snapshots');
    else this.#counts.snapshots = 0;
  }

  /** Counts in the repository, because earlier processes and other clusters leave files too. */
  async #count(kind: keyof typeof DOUBLING): Promise<void> {
    this.#counts[kind] = await this.#repository.count(kind).catch(() => this.#counts[kind] + 1);
  }
}
