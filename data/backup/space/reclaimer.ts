import { readdir, rm } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import type { Archive } from '../binlogs/archive.ts';
import type { BackupEventCode } from '../events.ts';
import { rangesOf, rangeText, timeText } from '../repository/catalog.ts';
import { dispensableCopy } from '../repository/expiry.ts';
import { FullError } from '../repository/restic-errors.ts';
import type { ReclaimSteps, Uploader } from '../repository/uploader.ts';
import { FULL_BYTES, isWorthShrinking, repositoryLimits, type Volume } from './limits.ts';
import { bytesIn, repositoryBytes, volumeOf } from './measure.ts';
import type { Quota } from './quota.ts';
import { indexRoom, keepRepositoryReserve, releaseReserve, RESERVE } from './reserve.ts';

/** The delay after an attempt that had nothing left to delete, failed, or shows no effect yet. */
const AGAIN_MS = 60_000;
/** The interval between checks that the reserve is complete. */
const RESERVE_MS = 60_000;
/** A prune that frees less than this is not repeated. */
const PROGRESS_BYTES = 1e6;

export interface ReclaimerOptions {
  /** The repository's location. Only a local directory is managed. */
  readonly location: string;
  readonly archive: Archive;
  readonly uploader: Uploader;
  /** Takes the place of the repository's volume. */
  readonly quota?: Quota | undefined;
  readonly say: (code: BackupEventCode, text: string) => void;
}

/** The state of the backup process that decides whether space is reclaimed, and how. */
export interface ReclaimState {
  /** The latest measurement of the repository's volume. */
  readonly volume: Volume | undefined;
  /** The errors of the latest upload and the latest full backup, if they failed. */
  readonly failures: readonly unknown[];
  /** False while the repository may be corrupt, so that an older backup may be the only good one. */
  readonly isIntact: boolean;
}

const isOutOfSpace = (error: unknown): error is Problem =>
  error instanceof Problem && error.code === 'DISK_FULL';

/**
 * Whether offloading binlogs may cure a failure. It would harm a full repository, because an
 * offloaded binlog keeps its whole upload, including the binlogs that have expired.
 */
export const lacksWorkSpace = (error: unknown): boolean =>
  isOutOfSpace(error) && !(error instanceof FullError);

/**
 * Deletes the temporary files that a crashed restic leaves, which a prune ignores. They are in no
 * snapshot. If another process is still writing one, its upload fails and is retried.
 */
async function deletePartialPacks(location: string): Promise<void> {
  const data = join(location, 'data');
  for (const name of await readdir(data, { recursive: true }))
    if (/[0-9a-f]{64}-tmp-\d+$/.test(name)) await rm(join(data, name), { force: true });
}

/** The bytes that a repository takes with its reserve, and those that are free on its volume. */
const footprintOf = async (location: string) => ({
  taken: (await repositoryBytes(location)) + (await bytesIn(join(location, RESERVE))),
  free: (await volumeOf(location))?.freeBytes ?? 0,
});

/**
 * Frees space in a local repository whose volume is nearly full. It first prunes what has expired
 * anyway, and then deletes one full backup at a time, oldest first.
 */
export class Reclaimer {
  readonly #options: ReclaimerOptions;
  readonly #handled = new WeakSet<Problem>();
  /** Whether a prune alone was tried during this shortage. */
  #isPruned = false;
  #againAt = 0;
  #reserveAt = 0;

  constructor(options: ReclaimerOptions) {
    this.#options = options;
  }

  /** Call this periodically. Never rejects. */
  async reconcile(state: ReclaimState, signal: AbortSignal): Promise<void> {
    const { location, archive } = this.#options;
    if (!isAbsolute(location) || state.volume === undefined) return;
    const failures = state.failures.filter(isOutOfSpace);
    const isShort = (volume: Volume): boolean =>
      volume.freeBytes < repositoryLimits(archive.catalog, volume).reclaimBelow ||
      (volume.freeBytes < FULL_BYTES && failures.some((one) => !this.#handled.has(one)));
    // Measure again before deleting, because the given measurement may precede the last prune.
    const volume = isShort(state.volume) ? await this.#measure() : state.volume;
    if (volume === undefined) return;
    if (!isShort(volume)) {
      // Pruning the remains of a failed upload frees space, but does not make that upload fit.
      if (failures.length === 0) [this.#isPruned, this.#againAt] = [false, 0];
      return await this.#keepReserve();
    }
    if (performance.now() < this.#againAt) return;
    const mayDelete =
      this.#isPruned && state.isIntact && isWorthShrinking(await repositoryBytes(location), volume);
    await this.#reclaim(mayDelete, signal);
    for (const failure of [...failures, this.#options.uploader.failure].filter(isOutOfSpace))
      this.#handled.add(failure);
  }

  #measure(): Promise<Volume | undefined> {
    const { quota, location } = this.#options;
    return quota?.measure() ?? volumeOf(location);
  }

  async #keepReserve(): Promise<void> {
    if (performance.now() < this.#reserveAt || this.#options.uploader.catalog.sections.length === 0)
      return;
    this.#reserveAt = performance.now() + RESERVE_MS;
    await keepRepositoryReserve(this.#options.location);
  }

  async #reclaim(mayDelete: boolean, signal: AbortSignal): Promise<void> {
    const { location, uploader } = this.#options;
    let hasDeleted = false;
    const before = await footprintOf(location);
    // No upload runs meanwhile, because it would use up the reserve.
    const isDone = await uploader.exclusively(signal, async (steps) => {
      await releaseReserve(location);
      try {
        await deletePartialPacks(location);
        hasDeleted = mayDelete && this.#deleteOldest();
        await this.#prune(steps.prune, signal);
        if (await steps.replaceCatalog()) await this.#prune(steps.prune, signal);
      } finally {
        await keepRepositoryReserve(location);
      }
    });
    const after = await footprintOf(location);
    // btrfs and ZFS report the space of deleted files only at their next commit, up to 30 s later.
    const deleted = before.taken - after.taken;
    const isPending = deleted > PROGRESS_BYTES && after.free - before.free < deleted / 2;
    if (!isDone || isPending || (this.#isPruned && !hasDeleted))
      this.#againAt = performance.now() + AGAIN_MS;
    this.#isPruned ||= isDone;
  }

  #deleteOldest(): boolean {
    const { location, archive, quota, say } = this.#options;
    const what = quota === undefined ? `the volume of ${location}` : 'the built-in repository';
    const oldest = dispensableCopy(archive.catalog);
    if (oldest === undefined) return false;
    archive.setCopies(archive.catalog.copies.filter((copy) => copy !== oldest));
    say(
      'BACKUP_DISCARDED',
      `the full backup of ${timeText(oldest.takenAt)} and the binary logs that only it needs are ` +
        `deleted early, because ${what} is nearly full; still restorable: ` +
        rangesOf(archive.catalog).map(rangeText).join(', '),
    );
    archive.save();
    return true;
  }

  /** Prunes in rounds, since restic needs room for the data that it repacks, and each round adds some. */
  async #prune(prune: ReclaimSteps['prune'], signal: AbortSignal): Promise<void> {
    const { location, archive } = this.#options;
    let before = -Infinity;
    for (;;) {
      signal.throwIfAborted();
      const [volume, disk] = [await this.#measure(), await volumeOf(location)];
      if (volume === undefined || disk === undefined) return;
      if (volume.freeBytes < before + PROGRESS_BYTES) return await this.#repackLarge(prune, disk);
      const { warnBelow } = repositoryLimits(archive.catalog, volume);
      if (before >= Math.max(warnBelow, FULL_BYTES)) return;
      before = volume.freeBytes;
      // The other half is for restic's temporary files, which may be on the same volume.
      if (await prune(disk.freeBytes / 2)) return;
    }
  }

  /** restic skips a file that exceeds the repack limit, even if little of it is in use. */
  async #repackLarge(prune: ReclaimSteps['prune'], { freeBytes }: Volume): Promise<void> {
    const { location } = this.#options;
    try {
      await prune(freeBytes - (await indexRoom(location)) - PROGRESS_BYTES);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      await deletePartialPacks(location);
    }
  }
}
