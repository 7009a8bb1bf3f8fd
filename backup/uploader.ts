import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Archive, UPLOADED } from './archive.ts';
import type { Catalog } from './catalog.ts';
import { type Repository, findRepository } from './repository.ts';
import { LockedError } from './restic-errors.ts';

/** Without anything new, the time is uploaded all the same; ms. */
const IDLE_UPLOAD_MS = 60_000;
/** An upload that is due and makes no progress for so long is a problem, ms. */
const STUCK_MS = 60_000;
/** Each upload leaves a few small files, which slow down the next ones until they are pruned. */
const UPLOADS_TO_PRUNE = 500;
/** Between two prunes, when the first one has left work. */
const UPLOADS_TO_RESUME = 12;
/** A file with the catalog of the last upload. The archive's own can be ahead of it. */
const RECEIPT = 'uploaded.json';

interface Receipt {
  readonly location: string;
  /** Stored under this spelling. */
  readonly catalogue: Catalog;
}

/** What {@link Uploader} needs. */
export interface UploaderOptions {
  readonly archive: Archive;
  readonly repository: Repository;
  /** Working directory of the backup process. */
  readonly directory: string;
  /** From the end of an upload to the next, ms. */
  readonly uploadMs: number;
}

/** Uploads an archive, and prunes its repository so that uploads wait as little as possible. */
export class Uploader {
  readonly #options: UploaderOptions;
  /** The last upload or step of a prune. */
  #lastTurn: Promise<unknown> = Promise.resolve();
  #pruning: Promise<unknown> | undefined;
  /** Full backups and checks in progress. */
  #users = 0;
  /** What the repository has. */
  #uploaded: { readonly revision: string; readonly at: number; readonly catalog: Catalog };
  #currentAt = Date.now();
  /** When an upload last made progress, or was not needed; monotonic, ms. */
  #movedAt = performance.now();
  #uploadsToPrune = UPLOADS_TO_PRUNE;
  #failure: string | undefined;

  constructor(options: UploaderOptions) {
    this.#options = options;
    this.#uploaded = { revision: '', at: 0, catalog: lastUploaded(options) };
  }

  /** As in the last upload. */
  get catalog(): Catalog {
    return this.#uploaded.catalog;
  }

  /** When an upload last ended, or there was nothing new; ms since 1970. */
  get currentAt(): number {
    return this.#currentAt;
  }

  /** Why uploads do not arrive, and what to do; undefined while all is well. */
  get problem(): string | undefined {
    const { repository, uploadMs } = this.#options;
    const isStuck = performance.now() - this.#movedAt > uploadMs + STUCK_MS;
    if (this.#failure !== undefined || !isStuck) return this.#failure;
    return (
      `The backup repository ${repository.location} is not responding, or is locked by a ` +
      'prune. Check its disk, or its server and the network. Uploads resume automatically.'
    );
  }

  get isPruneDue(): boolean {
    return this.#uploadsToPrune <= 0;
  }

  /** Uploads what has arrived since the last time; after a while also that nothing has. */
  async uploadNew(signal: AbortSignal): Promise<void> {
    const { archive, repository } = this.#options;
    if (archive.catalog.sections.length === 0 || archive.isRecovering) {
      this.#movedAt = performance.now();
      return;
    }
    const isOld = revisionOf(archive.catalog) === this.#uploaded.revision;
    if (isOld && Date.now() - this.#uploaded.at < IDLE_UPLOAD_MS) {
      this.#noteCurrent();
      return;
    }
    try {
      await this.upload(signal);
    } catch (error) {
      // The lock may be left from a process that was killed.
      if (error instanceof LockedError) await repository.unlock().catch(() => undefined);
      else if (!signal.aborted) this.#failure = (error as Error).message;
    }
  }

  /** @param change is applied to the archive first, while no upload reads its files */
  upload(signal: AbortSignal, change = (): void => {}): Promise<void> {
    const { archive, repository, directory } = this.#options;
    const report = (): number => (this.#movedAt = performance.now());
    return this.#inTurn(async () => {
      await findRepository(repository, archive, directory);
      change();
      archive.save();
      const { catalog } = archive;
      const what = { cluster: catalog.cluster, kind: 'binlogs', names: UPLOADED } as const;
      await repository.upload({ ...what, directory: archive.directory, report }, signal);
      this.#uploaded = { revision: revisionOf(catalog), at: Date.now(), catalog };
      const receipt: Receipt = { location: repository.location, catalogue: catalog };
      writeFileSync(join(directory, RECEIPT), JSON.stringify(receipt), { mode: 0o600 });
      this.#uploadsToPrune -= 1;
      this.#failure = undefined;
      this.#noteCurrent();
    });
  }

  /**
   * Runs a full backup or a check. A prune would delete an unverified backup, and move the data
   * that a check is about to read.
   */
  async withoutPrune<T>(task: () => Promise<T>): Promise<T> {
    const { archive, repository, directory } = this.#options;
    this.#users += 1;
    try {
      await this.#pruning?.catch(() => undefined);
      await this.#inTurn(() => findRepository(repository, archive, directory));
      return await task();
    } finally {
      this.#users -= 1;
    }
  }

  /** Removes what has expired, unless a full backup or a check is running. Uploads go on. */
  async prune(signal: AbortSignal): Promise<void> {
    if (this.#users > 0 || this.#pruning !== undefined) return;
    const { archive, repository } = this.#options;
    const { cluster, copies } = archive.catalog;
    // After a failed upload, the repository's catalog still offers copies that have expired here.
    const ids = [...copies, ...this.catalog.copies].map(({ snapshot }) => snapshot);
    this.#uploadsToPrune = UPLOADS_TO_PRUNE;
    // A step is not interrupted: restic would leave its lock behind.
    const tidying = repository.tidy(cluster, ids, async (step) => {
      signal.throwIfAborted();
      return await this.#inTurn(step);
    });
    this.#pruning = tidying;
    try {
      if (!(await tidying)) this.#uploadsToPrune = UPLOADS_TO_RESUME;
    } catch (error) {
      // A restore, or an upload of another cluster, holds a lock.
      if (error instanceof LockedError) this.#uploadsToPrune = UPLOADS_TO_RESUME;
      else if (!signal.aborted) this.#failure = (error as Error).message;
    } finally {
      this.#pruning = undefined;
    }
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
    if (location === repository.location) return catalog;
  } catch {
    // Nothing is offered until the next upload.
  }
  return { ...archive.catalog, sections: [], copies: [] };
}

const revisionOf = ({ sections, copies, undone }: Catalog): string =>
  JSON.stringify([sections.map(({ files }) => files), copies, undone]);
