import type { Archive } from '../binlogs/archive.ts';
import { type Catalog, timeText } from './catalog.ts';
import { Lineage } from './lineage.ts';
import { podNamespace, travelsWith } from './place.ts';
import type { Repository } from './repository.ts';
import { LockedError } from './restic-errors.ts';
import { afterMove, expiredOf, originOf, originText } from './succession.ts';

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
 * Decides which backups in the repository are this installation's. It takes a new cluster ID if it
 * is not in its recorded place, or if it finds another's upload under its ID.
 */
export class Ownership {
  readonly #options: OwnershipOptions;
  readonly #lineage: Lineage;
  readonly #namespace = podNamespace();
  /** When the last successful upload or comparison began (Unix ms, which counts a suspension). */
  #seenAt = 0;
  /** When to compare once more, for a process that began at the same time as this one (Unix ms). */
  #againAt: number | undefined;
  #isUnproven = false;

  constructor(options: OwnershipOptions) {
    this.#options = options;
    this.#lineage = new Lineage(options.directory);
  }

  /** Says that this installation is a copy, and how to declare a move. Undefined if it is none. */
  get notice(): string | undefined {
    const { cluster, origin } = this.#options.archive.catalog;
    if (origin === undefined) return undefined;
    const flags = this.#namespace === undefined ? '' : ` --target kubernetes -n ${this.#namespace}`;
    return (
      `This installation is ${originText(origin)}, and backs up as the cluster ${cluster}. If it ` +
      `replaces ${origin.cluster} for good, run npx holdfast${flags} backup adopt.`
    );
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

  /** Like {@link confirm}, but free while this process uploads without interruption. */
  async confirmWhenDue(): Promise<void> {
    const now = Date.now();
    const isDue = Math.abs(now - this.#seenAt) > this.#options.leaseMs;
    if (isDue || now >= (this.#againAt ?? 0)) await this.confirm();
  }

  /** Compares the place and the repository with the own record, and takes a new cluster ID if one differs. */
  async confirm(): Promise<void> {
    const { archive, repository, directory, leaseMs, onFork } = this.#options;
    const now = Date.now();
    const { cluster, copies, origin: earlier } = archive.catalog;
    const snapshots = await repository.uploadsOf(cluster);
    // `backup remove` has deleted the backups that the archive lists.
    const isRemoved = snapshots.length === 0 && this.#lineage.hasUploaded && copies.length > 0;
    const isContinued = this.#lineage.isForked(snapshots);
    const { isElsewhere } = this.#lineage;
    // Nobody else uses a repository that came along. The recorded place then stays, because it still
    // matters if this directory is given the original's other repository later.
    const isExempt = isElsewhere && travelsWith(repository.location, directory);
    const isForked = isRemoved || isContinued || (isElsewhere && !isExempt);
    this.#isUnproven = !isForked && (this.#isUnproven || this.#lineage.isUnproven(snapshots));
    if (isForked) {
      if (isRemoved || isContinued) this.#lineage.leave(cluster);
      const origin = snapshots.length === 0 ? earlier : { cluster, at: now, isElsewhere };
      archive.note({ origin, predecessors: [] });
      archive.fork();
      onFork(cluster);
    }
    if (isForked || !isExempt) this.#lineage.settle();
    this.#lineage.accept(isForked ? [] : snapshots);
    this.#seenAt = now;
    this.#againAt ??= now + leaseMs;
    if (now >= this.#againAt) this.#againAt = Infinity;
  }

  /**
   * Declares that this installation is not a copy of its origin, but replaces it.
   * @returns a summary for the user
   */
  async adopt(): Promise<string> {
    const { archive, repository } = this.#options;
    const all = await repository.archived();
    const { cluster } = archive.catalog;
    const origin = originOf(archive.catalog, all);
    const original = all.find(({ catalog }) => catalog.cluster === origin?.cluster);
    const last = original && (await repository.uploadsOf(original.catalog.cluster)).at(-1);
    archive.note(origin ? afterMove(archive.catalog, origin, original) : { origin });
    archive.save();
    if (last === undefined)
      return `The cluster ${cluster} has no other cluster's backups to adopt.`;
    return (
      `The cluster ${cluster} has adopted the backups of ${last.hostname}, which last uploaded at ` +
      `${timeText(Date.parse(last.time))}. They stay restorable until they expire. If ` +
      `${last.hostname} uploads again, this installation counts as its copy again.`
    );
  }

  /**
   * Brings the relations to other clusters up to date.
   * @param uploaded the catalog that a restore would find
   * @returns the IDs of the predecessors' snapshots that have expired, in the order of their removal
   */
  async expiredSnapshots(uploaded: Catalog): Promise<readonly string[]> {
    const { archive, repository } = this.#options;
    const { origin, predecessors } = archive.catalog;
    if (origin === undefined && predecessors.length === 0) return [];
    const all = await repository.archived();
    archive.note({ origin: originOf(archive.catalog, all) });
    const ids: string[] = [];
    for (const { catalog, snapshot } of expiredOf(uploaded, all)) {
      const found = await repository.snapshots(['--host', catalog.cluster]);
      // A newer snapshot means that it is running again. The last upload identifies the predecessor
      // after an interruption, so it goes last.
      const uploads = found.filter(({ tags }) => tags?.includes('binlogs'));
      if (uploads.at(-1)?.id !== snapshot) continue;
      ids.push(...found.map(({ id }) => id).filter((id) => id !== snapshot), snapshot);
    }
    return ids;
  }

  /** Runs an upload with the next tag. */
  async tagged<T>(upload: (tag: string) => Promise<T>): Promise<T> {
    const now = Date.now();
    const result = await upload(this.#lineage.nextTag());
    this.#seenAt = now;
    return result;
  }
}
