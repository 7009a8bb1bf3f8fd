import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { contains, parseGtidSet } from '../common/gtid.ts';
import type { MemberAddress } from '../common/members.ts';
import { diskProblem } from '../common/problem.ts';
import type { Program } from '../common/run.ts';
import { printable } from '../common/terminal/printable.ts';
import { Archive, UPLOADED } from './archive.ts';
import { type Catalogue, copiesToKeep, rangesOf, timeText } from './catalogue.ts';
import { makeCopy } from './copy.ts';
import type { BackupEventCode } from './events.ts';
import { Follower } from './follow.ts';
import type { Access } from './members.ts';
import { type Repository, findRepository } from './repository.ts';
import { LockedError } from './restic-errors.ts';
import type { BackupView } from './status.ts';

/** Between two looks at the members, ms. */
const LOOK_MS = 1000;
/** Without anything new, the time is uploaded all the same; ms. */
const IDLE_UPLOAD_MS = 60_000;
/** An upload that does not get on for so long is a problem, ms. */
const STUCK_MS = 60_000;
/** The last upload, before the process ends, may take so long, ms. */
const LAST_UPLOAD_MS = 8000;
/** Each upload leaves a few small files: after so many they are put together. */
const UPLOADS_TO_TIDY = 500;
const DAY_MS = 24 * 3600 * 1000;
/** From one full copy to the next, ms. */
const COPY_EVERY_MS = DAY_MS;
const CHECKED_IN_DAYS = 7;
/** From a failed full copy to the next try, ms. It doubles with each failure, up to the second. */
const [COPY_AGAIN_MS, COPY_AGAIN_MOST_MS] = [10_000, 10 * 60 * 1000];
const EVENTS_KEPT = 20;

/** What {@link Archiver} needs. */
export interface ArchiverOptions {
  readonly members: readonly MemberAddress[];
  readonly access: Access;
  readonly programs: { readonly mysqld: Program; readonly mysqlbinlog: Program };
  readonly repository: Repository;
  /** Absolute path of a directory for the archive, and for copies while they are made. */
  readonly directory: string;
  /** From the end of an upload to the next, ms. */
  readonly uploadMs: number;
  /** Told each event, for the log. */
  readonly log: (code: BackupEventCode, text: string) => void;
}

type Part = 'stream' | 'upload' | 'copy' | 'check';

const PART_EVENTS = {
  stream: {
    failed: 'BINLOG_ARCHIVING_FAILED',
    recovered: 'BINLOG_ARCHIVING_RECOVERED',
    text: 'binary log archiving has caught up',
  },
  upload: {
    failed: 'BACKUP_UPLOAD_FAILED',
    recovered: 'BACKUP_UPLOAD_RECOVERED',
    text: 'uploads to the backup repository have resumed',
  },
  copy: {
    failed: 'BACKUP_FAILED',
    recovered: 'BACKUP_RECOVERED',
    text: 'full backups are succeeding again',
  },
  check: {
    failed: 'BACKUP_CHECK_FAILED',
    recovered: 'BACKUP_CHECK_RECOVERED',
    text: 'the backup repository passed its integrity check',
  },
} as const;

/**
 * Archives a cluster: binlogs all the time, and full copies, each of which is brought back and
 * compared before it counts.
 */
export class Archiver {
  readonly #options: ArchiverOptions;
  readonly #archive: Archive;
  readonly #follower: Follower;
  readonly #over = new AbortController();
  readonly #problems = new Map<Part, string>();
  #events: BackupView['events'] = [];
  #work: string | null = null;
  #running: Promise<unknown> = Promise.resolve();
  #copying: Promise<string> | undefined;
  /** What was last done with the repository. */
  #lastTurn: Promise<unknown> = Promise.resolve();
  /** What the repository has. */
  #uploaded: { readonly revision: string; readonly at: number; readonly catalogue: Catalogue };
  #currentAt = Date.now();
  /** Since the repository was last tidied up. */
  #uploads = 0;
  #isToCheck = false;
  #nextCopyAt = 0;
  #copyAgainMs = COPY_AGAIN_MS;

  constructor(options: ArchiverOptions) {
    const {
      members,
      access,
      programs: { mysqld, mysqlbinlog },
      directory,
    } = options;
    this.#options = options;
    const archive = Archive.open(join(directory, 'archive'), mysqld.version);
    const say = (code: BackupEventCode, text: string): void => this.#say(code, text);
    this.#archive = archive;
    this.#uploaded = { revision: '', at: 0, catalogue: archive.catalogue };
    this.#follower = new Follower({ archive, members, access, mysqlbinlog, say });
  }

  /** Begins to archive binlogs, to upload them, and to make copies when they are due. */
  start(): void {
    // Left by a process that was killed while it made one.
    rmSync(this.#copyDirectory, { recursive: true, force: true });
    this.#running = Promise.all([
      this.#repeat(LOOK_MS, () => this.#look()),
      this.#repeat(this.#options.uploadMs, () => this.#uploadNew(this.#over.signal)),
      this.#repeat(LOOK_MS, () => this.#copyWhenDue().then(() => this.#checkWhenDue())),
    ]);
  }

  /** Uploads what there is, and ends. */
  async stop(): Promise<void> {
    this.#over.abort(new Error('The backup process is shutting down.'));
    await this.#running;
    await this.#follower.stop();
    await this.#uploadNew(AbortSignal.timeout(LAST_UPLOAD_MS));
  }

  get status(): BackupView {
    const { catalogue } = this.#uploaded;
    const [copy, range] = [catalogue.copies.at(-1), rangesOf(catalogue).at(-1)];
    const iso = (ms = 0): string | null => (ms === 0 ? null : new Date(ms).toISOString());
    return {
      repository: this.#options.repository.location,
      copiedAt: iso(copy?.takenAt),
      provenAt: iso(copy?.provenAt),
      restorableFrom: iso(range?.from),
      restorableUntil: iso(range?.to),
      uploadedAt: new Date(this.#currentAt).toISOString(),
      work: this.#work,
      problem: [...new Set(this.#problems.values())].join(' ') || null,
      events: this.#events,
    };
  }

  /**
   * Makes a full copy now, or joins the one that is being made.
   * @returns what was done, once it is proven
   */
  copy(): Promise<string> {
    this.#copying ??= this.#copy().finally(() => {
      this.#copying = undefined;
      this.#work = null;
    });
    return this.#copying;
  }

  async #repeat(everyMs: number, step: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#over;
    while (!signal.aborted) {
      await step();
      await sleep(everyMs, undefined, { signal }).catch(() => undefined);
    }
  }

  #say(code: BackupEventCode, text: string): void {
    this.#events = [...this.#events, { at: new Date().toISOString(), code, text }].slice(
      -EVENTS_KEPT,
    );
    this.#options.log(code, text);
  }

  get #copyDirectory(): string {
    return join(this.#options.directory, 'copy');
  }

  /** Uploads, and tidying up, come one after the other. */
  #inTurn<T>(task: () => Promise<T>): Promise<T> {
    const turn = this.#lastTurn.catch(() => undefined).then(task);
    this.#lastTurn = turn;
    return turn;
  }

  /** Notes whether a part works. A person is told when that changes. */
  #settle(part: Part, problem: string | undefined): void {
    const before = this.#problems.get(part);
    if (problem === undefined) this.#problems.delete(part);
    else this.#problems.set(part, printable(problem));
    const { failed, recovered, text } = PART_EVENTS[part];
    if (problem !== undefined && before === undefined) this.#say(failed, printable(problem));
    if (problem === undefined && before !== undefined) this.#say(recovered, text);
  }

  async #look(): Promise<void> {
    try {
      await this.#follower.look();
      this.#settle('stream', this.#follower.problem);
    } catch (error) {
      const { directory } = this.#archive;
      this.#settle(
        'stream',
        (diskProblem(error, 'Archiving binary logs', directory) as Error).message,
      );
    }
  }

  /** Uploads what has arrived since the last time; after a while also that nothing has. */
  async #uploadNew(signal: AbortSignal): Promise<void> {
    const { sections, copies } = this.#archive.catalogue;
    const revision = JSON.stringify([sections.map(({ files }) => files), copies]);
    const isOld = revision === this.#uploaded.revision;
    const isDue = !isOld || Date.now() - this.#uploaded.at >= IDLE_UPLOAD_MS;
    if (!isDue) this.#currentAt = Date.now();
    if (sections.length === 0 || !isDue) return;
    try {
      await this.#inTurn(() => this.#upload(signal));
      this.#uploaded = { ...this.#uploaded, revision };
      // A copy may have failed for the same reason.
      if (this.#problems.has('upload')) this.#nextCopyAt = 0;
      this.#settle('upload', undefined);
      const isTime = this.#uploads >= UPLOADS_TO_TIDY && this.#copying === undefined;
      if (isTime) await this.#tidy();
    } catch (error) {
      // The lock may be left from a process that was killed.
      const isLocked = error instanceof LockedError;
      if (isLocked) await this.#options.repository.unlock().catch(() => undefined);
      else if (!signal.aborted) this.#settle('upload', (error as Error).message);
    }
  }

  async #upload(signal: AbortSignal): Promise<void> {
    const { repository } = this.#options;
    const { directory } = this.#archive;
    await findRepository(repository, this.#archive, this.#options.directory);
    const stuck =
      `The backup repository ${repository.location} is not responding. Check its disk, ` +
      'or its server and the network. Uploads resume automatically.';
    const timer = setTimeout(() => this.#settle('upload', stuck), STUCK_MS);
    try {
      this.#archive.save();
      const { catalogue } = this.#archive;
      const what = { cluster: catalogue.cluster, kind: 'binlogs', names: UPLOADED } as const;
      await repository.upload({ ...what, directory, report: () => timer.refresh() }, signal);
      this.#uploaded = { ...this.#uploaded, at: Date.now(), catalogue };
      this.#currentAt = Date.now();
      this.#uploads += 1;
    } finally {
      clearTimeout(timer);
    }
  }

  #tidy(): Promise<void> {
    this.#uploads = 0;
    const { cluster, copies } = this.#archive.catalogue;
    const ids = copies.map(({ snapshot }) => snapshot);
    return this.#inTurn(() => this.#options.repository.tidy(cluster, ids));
  }

  async #copyWhenDue(): Promise<void> {
    const { copies, sections } = this.#archive.catalogue;
    const [last, section] = [copies.at(-1), sections.at(-1)];
    if (section === undefined || !this.#follower.isWhole || Date.now() < this.#nextCopyAt) return;
    const isOfSection =
      last !== undefined && contains(parseGtidSet(last.executed), parseGtidSet(section.before));
    // A clock that was wrong may have dated it far in the future.
    const isFresh = isOfSection && Math.abs(Date.now() - last.takenAt) < COPY_EVERY_MS;
    if (isFresh && !this.#problems.has('copy')) return;
    await this.copy().catch(() => undefined);
  }

  /**
   * Reads a part of the repository after each new copy: another one each day, so that all of it is
   * read within a week.
   */
  async #checkWhenDue(): Promise<void> {
    if (!this.#isToCheck || this.#copying !== undefined) return;
    this.#isToCheck = false;
    const { repository } = this.#options;
    // What is forgotten need not be whole.
    await this.#tidy().catch(() => undefined);
    const part = (Math.floor(Date.now() / DAY_MS) % CHECKED_IN_DAYS) + 1;
    const { signal } = this.#over;
    const problem = await repository.check(part, CHECKED_IN_DAYS, signal).then(
      () => undefined,
      (error: Error) => error.message,
    );
    if (signal.aborted) return;
    const isNew = problem !== undefined && !this.#problems.has('check');
    this.#settle('check', problem);
    // A new copy uploads again what it finds missing.
    if (isNew) await this.copy().catch(() => undefined);
  }

  async #copy(): Promise<string> {
    const {
      programs: { mysqld },
      access,
      repository,
      directory,
    } = this.#options;
    try {
      this.#work = 'waiting for the backup repository';
      // Not while it is tidied up. One that is away should not cost the members a copy.
      await this.#inTurn(() => findRepository(repository, this.#archive, directory));
      await repository.find();
      const copy = await makeCopy({
        mysqld,
        access,
        repository,
        archive: this.#archive,
        follower: this.#follower,
        directory: this.#copyDirectory,
        signal: this.#over.signal,
        report: (text) => {
          this.#work = text;
        },
      });
      const { catalogue } = this.#archive;
      const copies = [...catalogue.copies, copy];
      this.#archive.setCopies(copiesToKeep({ ...catalogue, copies }));
      // It counts once the repository knows of it.
      await this.#inTurn(() => this.#upload(this.#over.signal));
      this.#isToCheck = true;
      this.#copyAgainMs = COPY_AGAIN_MS;
      this.#settle('copy', undefined);
      const which = `${timeText(copy.takenAt)} (${(copy.bytes / 1e6).toFixed(0)} MB)`;
      const text = `the full backup of ${which} was verified by a test restore`;
      this.#say('BACKUP_VERIFIED', text);
      return text;
    } catch (error) {
      this.#nextCopyAt = Date.now() + this.#copyAgainMs;
      this.#copyAgainMs = Math.min(this.#copyAgainMs * 2, COPY_AGAIN_MOST_MS);
      if (!this.#over.signal.aborted) this.#settle('copy', (error as Error).message);
      throw error;
    }
  }
}
