import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../common/errors/problem.ts';
import type { Archive } from '../binlogs/archive.ts';
import { Lineage } from './lineage.ts';
import type { Repository } from './repository.ts';
import { LockedError } from './restic-errors.ts';

export interface OwnershipOptions {
  readonly archive: Archive;
  readonly repository: Repository;
  /** Working directory of the backup process. */
  readonly directory: string;
  /** The time within which a running backup process uploads, even without new transactions. */
  readonly leaseMs: number;
  /** Called after the archive has got a new cluster ID. */
  readonly onFork: (previous: string) => void;
}

/**
 * Keeps two installations from uploading under one cluster ID. A directory that may be a copy first
 * leaves the original time to upload. Whoever then finds another's upload takes a new ID.
 */
export class Ownership {
  readonly #options: OwnershipOptions;
  readonly #lineage: Lineage;
  /** In monotonic ms. */
  readonly #waitUntil: number;
  /** When the last successful upload or comparison began (Unix ms, which counts a suspension). */
  #seenAt = 0;
  /** When to compare once more, for a process that began at the same time as this one (Unix ms). */
  #againAt: number | undefined;
  #isUnproven = false;

  constructor(options: OwnershipOptions) {
    this.#options = options;
    this.#lineage = new Lineage(options.directory);
    this.#waitUntil = this.#lineage.mayBeCopy ? performance.now() + options.leaseMs : 0;
  }

  /** Whether this process must not write to the repository yet. */
  get isWaiting(): boolean {
    return performance.now() < this.#waitUntil;
  }

  async endOfWait(signal?: AbortSignal): Promise<void> {
    while (this.isWaiting) await sleep(500, undefined, { ...(signal && { signal }) });
  }

  /**
   * Like {@link confirm}, for a deletion.
   * @throws LockedError while an original that runs an earlier release has had no time to upload
   */
  async confirmForPrune(): Promise<void> {
    await this.confirm();
    if (this.#isUnproven && this.#againAt !== Infinity)
      throw new LockedError('The backups of an earlier release are not pruned yet.');
  }

  /** Like {@link confirm}, but free while this process uploads so often that no copy takes over. */
  async confirmWhenDue(): Promise<void> {
    const now = Date.now();
    const isDue = Math.abs(now - this.#seenAt) > this.#options.leaseMs;
    if (isDue || now >= (this.#againAt ?? 0)) await this.confirm();
  }

  /**
   * Compares the repository with the own uploads, and takes a new cluster ID if they differ.
   * @throws Problem while {@link isWaiting}
   */
  async confirm(): Promise<void> {
    const { archive, repository, leaseMs, onFork } = this.#options;
    if (this.isWaiting) throw stillWaiting(this.#waitUntil - performance.now());
    const now = Date.now();
    const { cluster } = archive.catalog;
    const snapshots = await repository.uploadsOf(cluster);
    // `backup remove` has deleted the backups that the archive lists.
    const isRemoved =
      snapshots.length === 0 && this.#lineage.hasUploaded && archive.catalog.copies.length > 0;
    const isForked = isRemoved || this.#lineage.isForked(snapshots);
    this.#isUnproven = !isForked && (this.#isUnproven || this.#lineage.isUnproven(snapshots));
    if (isForked) {
      this.#lineage.leave(cluster);
      archive.fork();
      onFork(cluster);
    }
    this.#lineage.adopt(isForked ? [] : snapshots);
    this.#seenAt = now;
    this.#againAt ??= now + leaseMs;
    if (now >= this.#againAt) this.#againAt = Infinity;
  }

  /** Runs an upload with the next tag. */
  async tagged<T>(upload: (tag: string) => Promise<T>): Promise<T> {
    const now = Date.now();
    const result = await upload(this.#lineage.nextTag());
    this.#seenAt = now;
    return result;
  }
}

const stillWaiting = (ms: number): Problem =>
  new Problem(
    'The backup directory was moved or copied, or its machine has restarted. Backups wait to see ' +
      `whether another installation uses the same cluster ID. Retry in ${Math.ceil(ms / 1000)} s.`,
    { code: 'BACKUP_FAILED' },
  );
