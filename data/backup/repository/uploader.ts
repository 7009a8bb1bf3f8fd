import { readFileSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { upgradeCatalog } from '../../../common/upgrades/backup-catalog.ts';
import { type Archive, UPLOADED } from '../binlogs/archive.ts';
import { readChanged, withRecord } from '../restore/installation-settings.ts';
import { type Catalog, snapshotsOf } from './catalog.ts';
import { withoutDiscarded } from './expiry.ts';
import { Leftovers } from './leftovers.ts';
import { Ownership } from './ownership.ts';
import { type Archived, type Repository, findRepository } from './repository.ts';
import { LockedError } from './restic-errors.ts';
import { stageArchive } from './stage.ts';

/**
 * The interval between uploads while there are no new transactions. Such uploads still advance the
 * latest time to which a restore is possible.
 */
const IDLE_UPLOAD_MS = 60_000;
/** The time that an ordinary upload may take. */
const UPLOAD_MS = 25_000;
/** A problem is reported when an overdue upload makes no progress for this long. */
const STUCK_MS = 60_000;
/**
 * The number of uploads between prunes of the repository. Each upload leaves a few small files,
 * which slow later uploads.
 */
const UPLOADS_TO_PRUNE = 500;
/** The number of uploads after which an unfinished prune is resumed. */
const UPLOADS_TO_RESUME = 12;
/** The number of uploads after which a failed prune is tried again. */
const UPLOADS_TO_RETRY = 60;
/** The file that stores the last uploaded catalog. The archive's own catalog can be newer. */
const RECEIPT = 'uploaded.json';
/** The directory from which a catalog is uploaded without new binlogs. */
const STAGED = 'staged';

interface Receipt {
  readonly location: string;
  /**
   * The last uploaded catalog. The field name keeps its British spelling, because it is part of the
   * file format.
   */
  readonly catalogue: Catalog;
}

export interface UploaderOptions {
  readonly archive: Archive;
  readonly repository: Repository;
  /** Working directory of the backup process. */
  readonly directory: string;
  /** The delay between the end of one upload and the start of the next. */
  readonly uploadMs: number;
  /** The JSON file with the installation's settings, which are stored with the backups. */
  readonly settingsFile?: string;
  /** Whether uploaded binlogs must leave the working directory, to free space. Default: never. */
  readonly mustOffload?: () => boolean;
  /** Called when the archive has got a new cluster ID, because this one is another installation's. */
  readonly onFork?: (previous: string) => void;
}

/** The steps that free space in a full repository. */
export interface ReclaimSteps {
  /**
   * Removes expired data, and all uploads but the last.
   * @returns false if there is more to remove
   */
  readonly prune: (repackBytes: number) => Promise<boolean>;
  /**
   * Removes from the repository's catalog the full backups that the archive no longer lists, without
   * uploading new binlogs.
   * @returns false if there are none, or if the catalog would be left without a usable backup
   */
  readonly replaceCatalog: () => Promise<boolean>;
}

/**
 * Uploads the binlog archive to the backup repository. Also prunes the repository, in a way that
 * delays uploads as little as possible.
 */
export class Uploader {
  readonly #options: UploaderOptions;
  /** The tail of the queue that serializes uploads and prune steps. */
  #lastTurn: Promise<unknown> = Promise.resolve();
  #pruning: Promise<unknown> | undefined;
  /** The number of full backups and integrity checks in progress. */
  #users = 0;
  /** The last successful upload. */
  #uploaded: { readonly revision: string; readonly at: number; readonly catalog: Catalog };
  #currentAt = Date.now();
  /** When an upload last made progress or was skipped as unnecessary (monotonic ms). */
  #movedAt = performance.now();
  #uploadsToPrune = UPLOADS_TO_PRUNE;
  #failure: Error | undefined;
  #pruneFailure: Error | undefined;
  readonly #ownership: Ownership;
  readonly #leftovers: Leftovers;

  constructor(options: UploaderOptions) {
    this.#options = options;
    this.#uploaded = { revision: '', at: 0, catalog: lastUploaded(options) };
    this.#leftovers = new Leftovers(options.repository, options.uploadMs);
    this.#ownership = new Ownership({
      ...options,
      leaseMs: IDLE_UPLOAD_MS + options.uploadMs + UPLOAD_MS,
      onFork: (previous) => {
        this.#uploaded = { revision: '', at: 0, catalog: lastUploaded(options) };
        options.onFork?.(previous);
      },
    });
  }

  /** Says that this installation is a copy, and how to declare a move. Undefined if it is none. */
  get notice(): string | undefined {
    return this.#ownership.notice;
  }

  /** The catalog as of the last successful upload. */
  get catalog(): Catalog {
    return this.#uploaded.catalog;
  }

  /** When an upload last finished or was skipped as unnecessary (Unix time in ms). */
  get currentAt(): number {
    return this.#currentAt;
  }

  /** Explains why uploads are failing and how to fix it. Undefined while they succeed. */
  get problem(): string | undefined {
    const { repository, uploadMs } = this.#options;
    const isStuck = performance.now() - this.#movedAt > uploadMs + STUCK_MS;
    if (this.#failure !== undefined || !isStuck) return this.#failure?.message;
    return (
      `The backup repository ${repository.location} is not responding, or is locked by a ` +
      'prune. Check its disk, or its server and the network. Uploads resume automatically.'
    );
  }

  /** The error of the latest upload or prune, if it failed. */
  get failure(): Error | undefined {
    return this.#failure ?? this.#pruneFailure;
  }

  /** Explains why deletions in the repository fail. Undefined while they succeed. */
  get pruneProblem(): string | undefined {
    const { message } = this.#pruneFailure ?? {};
    const prune =
      message && `Expired backups cannot be deleted, so the repository grows. ${message}`;
    return [prune, this.#leftovers.problem].filter(Boolean).join(' ') || undefined;
  }

  get isPruneDue(): boolean {
    return this.#uploadsToPrune <= 0;
  }

  /**
   * Uploads the archive if it has changed, or if `IDLE_UPLOAD_MS` has passed.
   * @param isLast whether no later upload follows, so that this one must not be postponed
   */
  async uploadNew(signal: AbortSignal, isForced = false, isLast = false): Promise<void> {
    const { archive, repository, settingsFile } = this.#options;
    archive.note({
      installation: withRecord(archive.catalog, readChanged(settingsFile), Date.now()),
    });
    const isPostponed = this.#leftovers.isPausing && !isForced && !isLast;
    if (archive.catalog.sections.length === 0 || archive.isRecovering || isPostponed) {
      this.#movedAt = performance.now();
      return;
    }
    const isOld = !isForced && revisionOf(archive.catalog) === this.#uploaded.revision;
    if (isOld && !this.#isOffloadDue && Date.now() - this.#uploaded.at < IDLE_UPLOAD_MS) {
      this.#noteCurrent();
      return;
    }
    try {
      await this.upload(signal);
    } catch (error) {
      // Remove stale repository locks, which a killed process may have left, before the next
      // upload.
      const failure =
        error instanceof LockedError ? await repository.unlock().catch((why: Error) => why) : error;
      if (failure !== undefined && !signal.aborted) this.#failure = failure as Error;
    }
  }

  /**
   * Uploads the archive now.
   * @param change a callback that modifies the archive before the upload, while no other upload is
   * reading the archive's files
   */
  upload(signal: AbortSignal, change = (): void => {}): Promise<void> {
    const { archive } = this.#options;
    return this.#inTurn(async () => {
      // `backup changes` reads the saved catalog, also while the repository is unreachable.
      archive.save();
      await this.#open();
      change();
      archive.save();
      const { catalog } = archive;
      const snapshot = await this.#send(catalog, archive.directory, signal);
      if (this.#isOffloadDue) archive.offload(catalog, snapshot);
      this.#uploadsToPrune -= 1;
      this.#failure = undefined;
      this.#noteCurrent();
    });
  }

  /** Declares that this installation has moved. The next upload records that. @returns a summary */
  adopt(): Promise<string> {
    return this.#inTurn(() => this.#open().then(() => this.#ownership.adopt()));
  }

  /** Call this before writing to the repository. */
  async #open(): Promise<void> {
    const { archive, repository, directory } = this.#options;
    await findRepository(repository, archive, directory);
    await this.#ownership.confirmWhenDue();
  }

  /** A full backup reads the local binlogs, and a running prune would not know to keep the snapshot. */
  get #isOffloadDue(): boolean {
    const { archive, mustOffload } = this.#options;
    const isFree = this.#users === 0 && this.#pruning === undefined;
    return isFree && mustOffload?.() === true && archive.canOffload;
  }

  /** Uploads a directory that contains this catalog. @returns the ID of the snapshot */
  async #send(catalog: Catalog, from: string, signal: AbortSignal): Promise<string> {
    const { repository, directory } = this.#options;
    const report = (): number => (this.#movedAt = performance.now());
    const what = { cluster: catalog.cluster, kind: 'binlogs', names: UPLOADED } as const;
    const { id } = await this.#ownership.tagged((tag) =>
      this.#leftovers.around((onLockLeft) =>
        repository.upload({ ...what, tag, directory: from, report, onLockLeft }, signal),
      ),
    );
    this.#uploaded = { revision: revisionOf(catalog), at: Date.now(), catalog };
    const receipt: Receipt = { location: repository.location, catalogue: catalog };
    writeFileSync(join(directory, RECEIPT), JSON.stringify(receipt), { mode: 0o600 });
    return id;
  }

  /**
   * Runs `task` while nothing else of this process uses the repository.
   * @returns false if a full backup or a check is running, or if the task fails
   */
  async exclusively(
    signal: AbortSignal,
    task: (steps: ReclaimSteps) => Promise<void>,
  ): Promise<boolean> {
    if (!this.#mayPrune) return false;
    const { archive, repository, directory } = this.#options;
    this.#pruning = this.#inTurn(async () => {
      await findRepository(repository, archive, directory);
      await this.#ownership.confirmForPrune();
      const { cluster } = archive.catalog;
      // Read the catalog from the repository, because a full disk may have truncated the receipt.
      const own = (await repository.archived()).find(({ catalog }) => catalog.cluster === cluster);
      if (own === undefined) return;
      let { catalog } = own;
      await task({
        prune: (repackBytes) => {
          const kept = [archive.catalog, catalog].flatMap(snapshotsOf);
          return repository.tidy(cluster, kept, undefined, { uploadsKept: 1, repackBytes });
        },
        replaceCatalog: async () => {
          catalog = (await this.#replaceCatalog(own, signal)) ?? catalog;
          return catalog !== own.catalog;
        },
      });
    });
    try {
      await this.#pruning;
      this.#pruneFailure = undefined;
      return true;
    } catch (error) {
      if (!(error instanceof LockedError) && !signal.aborted) this.#failure = error as Error;
      return false;
    } finally {
      this.#pruning = undefined;
    }
  }

  async #replaceCatalog(own: Archived, signal: AbortSignal): Promise<Catalog | undefined> {
    const { archive } = this.#options;
    const shrunk = withoutDiscarded(own.catalog, archive.catalog);
    if (shrunk === undefined) return undefined;
    const directory = join(this.#options.directory, STAGED);
    try {
      const catalog = await stageArchive({
        catalog: shrunk,
        snapshot: own.snapshot,
        archive: archive.directory,
        directory,
      });
      await this.#send(catalog, directory, signal);
      return catalog;
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  }

  /**
   * Runs `task`, a full backup or an integrity check, and keeps the backup repository from being
   * pruned meanwhile. A prune would delete a new backup that is not verified yet, or move data that
   * the integrity check is about to read.
   */
  async withoutPrune<T>(task: () => Promise<T>): Promise<T> {
    this.#users += 1;
    try {
      await this.#pruning?.catch(() => undefined);
      await this.#inTurn(() => this.#open());
      return await task();
    } finally {
      this.#users -= 1;
    }
  }

  get #mayPrune(): boolean {
    return this.#users === 0 && this.#pruning === undefined;
  }

  /** Removes expired data, unless a full backup or a check is running. Uploads continue. */
  async prune(signal: AbortSignal): Promise<void> {
    if (!this.#mayPrune) return;
    this.#uploadsToPrune = UPLOADS_TO_PRUNE;
    const tidying = this.#tidy(signal);
    this.#pruning = tidying;
    try {
      if (!(await tidying)) this.#uploadsToPrune = UPLOADS_TO_RESUME;
      this.#pruneFailure = undefined;
    } catch (error) {
      // Another cluster's upload holds the repository lock, so retry the prune soon.
      const isLocked = error instanceof LockedError;
      this.#uploadsToPrune = isLocked ? UPLOADS_TO_RESUME : UPLOADS_TO_RETRY;
      if (!isLocked && !signal.aborted) this.#pruneFailure = error as Error;
    } finally {
      this.#pruning = undefined;
    }
    if (!signal.aborted) await this.#leftovers.notePrune(this.#pruneFailure !== undefined);
  }

  async #tidy(signal: AbortSignal): Promise<boolean> {
    const { archive, repository } = this.#options;
    await this.#inTurn(() => this.#ownership.confirmForPrune());
    const expired = await this.#ownership.expiredSnapshots(this.catalog);
    if (expired.length > 0) await this.#inTurn(() => repository.forget(expired));
    // Also keep the backups that the last uploaded catalog lists. After a failed upload, that
    // catalog can still refer to backups that have expired locally.
    const ids = [archive.catalog, this.catalog].flatMap(snapshotsOf);
    // Abort only between steps, because an interrupted restic would leave its lock behind.
    return await repository.tidy(archive.catalog.cluster, ids, async (step) => {
      signal.throwIfAborted();
      return await this.#inTurn(step);
    });
  }

  #noteCurrent(): void {
    [this.#currentAt, this.#movedAt] = [Date.now(), performance.now()];
  }

  #inTurn<T>(task: () => Promise<T>): Promise<T> {
    const turn = this.#lastTurn.catch(() => undefined).then(task);
    this.#lastTurn = turn;
    return turn;
  }
}

function lastUploaded({ archive, repository, directory }: UploaderOptions): Catalog {
  try {
    const { location, catalogue: catalog } = JSON.parse(
      readFileSync(join(directory, RECEIPT), 'utf8'),
    ) as Receipt;
    if (location === repository.location && catalog.cluster === archive.catalog.cluster)
      return upgradeCatalog<Catalog>(catalog);
  } catch {
    // The local record of the last upload is missing or unreadable. Report nothing as restorable
    // until the next upload.
  }
  return { ...archive.catalog, sections: [], copies: [] };
}

/** Leaves out the GTID sets of files and backups, which can add up to many megabytes. */
const revisionOf = ({
  sections,
  copies,
  undone,
  installation,
  predecessors,
  retention,
}: Catalog): string =>
  JSON.stringify([
    sections.map(({ files }) => files.map(({ name, bytes, to }) => [name, bytes, to])),
    copies.map(({ snapshot }) => snapshot),
    undone,
    installation.at(-1)?.at,
    predecessors,
    retention,
  ]);
