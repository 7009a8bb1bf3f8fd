import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import type { Archive } from '../binlogs/archive.ts';
import { filesOf } from '../repository/catalog.ts';
import type { BackupWarning } from '../status.ts';
import type { Volume } from './limits.ts';
import { repositoryBytes, volumeOf } from './measure.ts';
import { mega } from './warnings.ts';

/** The free space that the built-in repository leaves to the members, which may share its disk. */
const LEFT_FREE_BYTES = 1e9;
const DEFAULT_SHARE = 1 / 10;
/** The multiple of its limit at which the repository stops growing even for a full backup. */
const OVERRUN = 4;

const RAISE =
  'Set backup.repository, or raise backup.builtInMiB (on Kubernetes, backup.storage.growTo).';
const FREE = 'Set backup.repository, or free disk space.';

export interface QuotaOptions {
  readonly location: string;
  readonly archive: Archive;
  /** 0 for a tenth of the disk. */
  readonly limitMiB: number;
}

/**
 * The size limit of the built-in repository. It is presented as a volume of that size, so the
 * repository is managed like one that has a disk to itself.
 */
export class Quota {
  readonly #options: QuotaOptions;
  #used = { changedAt: '', bytes: 0 };
  #isAdmitted = false;
  #last: (Volume & { readonly limitBytes: number }) | undefined;

  constructor(options: QuotaOptions) {
    this.#options = options;
  }

  /**
   * Measures the repository. The free space is negative while it exceeds its limit.
   * @returns undefined until the repository exists
   */
  async measure(): Promise<Volume | undefined> {
    const { location, limitMiB } = this.#options;
    const disk = await volumeOf(location);
    if (disk === undefined) return undefined;
    const used = await this.#usedBytes();
    const limitBytes = limitMiB * 2 ** 20 || Math.floor(disk.sizeBytes * DEFAULT_SHARE);
    const room = Math.min(limitBytes, used + disk.freeBytes - LEFT_FREE_BYTES);
    const volume = { sizeBytes: Math.max(0, room), freeBytes: room - used };
    this.#last = { ...volume, limitBytes };
    return volume;
  }

  /** Reads the size of every file only after an upload or a prune, which change these directories. */
  async #usedBytes(): Promise<number> {
    const { location } = this.#options;
    const found = ['index', 'locks'].map((name) => stat(join(location, name)).catch(() => null));
    const changedAt = (await Promise.all(found)).map((one) => one?.mtimeMs).join();
    if (changedAt !== this.#used.changedAt)
      this.#used = { changedAt, bytes: await repositoryBytes(location) };
    return this.#used.bytes;
  }

  /** Describes the last measurement. */
  get warning(): BackupWarning {
    const { sizeBytes = 0, limitBytes = 0 } = this.#last ?? {};
    const takes = `The built-in repository takes ${mega(this.#used.bytes)}`;
    return sizeBytes < limitBytes
      ? { cause: `${takes}, and its disk is nearly full.`, remedy: FREE }
      : { cause: `${takes} of its limit of ${mega(limitBytes)}.`, remedy: RAISE };
  }

  /**
   * Explains why no further binlogs may be archived; undefined if they may.
   * @param isCopying whether a full backup is in progress. It may exceed the limit, because it needs
   * the binlogs, and only its completion lets the older backups be deleted.
   */
  whyFull(isCopying: boolean): string | undefined {
    if (this.#last === undefined) return undefined;
    const { freeBytes, sizeBytes } = this.#last;
    if (isCopying && this.#isAdmitted && this.#used.bytes < OVERRUN * sizeBytes) return undefined;
    const waiting = filesOf(this.#options.archive.catalog)
      // The newest binlog cannot be offloaded, so counting it could pause archiving forever.
      .slice(0, -1)
      .reduce((sum, { snapshot, bytes }) => sum + (snapshot === undefined ? bytes : 0), 0);
    if (waiting < freeBytes) return undefined;
    return `the built-in repository is full. ${this.warning.remedy}`;
  }

  /** @throws Problem if a full backup of this size exceeds the limit */
  async admit(bytes: number): Promise<void> {
    await this.measure();
    const { limitBytes = Infinity } = this.#last ?? {};
    this.#isAdmitted = bytes <= limitBytes;
    if (this.#isAdmitted) return;
    throw new Problem(
      `No full backup is taken, because the data (${mega(bytes)}) is larger than the limit of ` +
        `the built-in repository (${mega(limitBytes)}). ${RAISE}`,
      { code: 'BACKUP_FAILED' },
    );
  }
}
