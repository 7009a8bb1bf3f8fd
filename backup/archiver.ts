import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskProblem, Problem } from '../common/errors/problem.ts';
import type { MemberAddress } from '../common/mysql/members.ts';
import type { Program } from '../common/system/run.ts';
import { printable } from '../common/terminal/printable.ts';
import { Archive } from './archive.ts';
import {
  type Copy,
  copiesToKeep,
  gapsOf,
  needsCopy,
  rangesOf,
  sectionOf,
  timeText,
} from './catalog.ts';
import { makeCopy } from './copy.ts';
import type { BackupEventCode } from './events.ts';
import { Follower } from './follow.ts';
import type { Access } from './members.ts';
import type { Repository } from './repository.ts';
import { DamagedError } from './restic-errors.ts';
import type { BackupView } from './status.ts';
import { Uploader } from './uploader.ts';

/** Between two looks at the members, ms. */
const LOOK_MS = 1000;
/** The last upload, before the process ends, may take so long, ms. */
const LAST_UPLOAD_MS = 8000;
const DAY_MS = 24 * 3600 * 1000;
/** From one full copy to the next, ms. */
const COPY_EVERY_MS = DAY_MS;
const CHECKED_IN_DAYS = 7;
/** From a failed full copy to the next try, ms. It doubles with each failure, up to the second. */
const COPY_AGAIN_MS = 10_000;
const COPY_AGAIN_MOST_MS = 10 * 60 * 1000;
const EVENTS_KEPT = 20;
const OPEN_GAP =
  'New transactions cannot be restored until the next full backup is verified. It starts ' +
  'automatically while all members are healthy.';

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
  readonly #uploader: Uploader;
  readonly #over = new AbortController();
  readonly #problems = new Map<Part, string>();
  #events: BackupView['events'] = [];
  #work: string | null = null;
  /** Repository maintenance after a full backup. */
  #upkeep: string | null = null;
  #running: Promise<unknown> = Promise.resolve();
  #cleared: Promise<unknown> = Promise.resolve();
  #copying: Promise<string> | undefined;
  #isToCheck = false;
  /** Since when checks find the repository corrupt, ms since 1970; otherwise 0. */
  #damagedAt = 0;
  #nextCopyAt = 0;
  #copyAgainMs = COPY_AGAIN_MS;

  constructor(options: ArchiverOptions) {
    const { members, access, directory } = options;
    const { mysqld, mysqlbinlog } = options.programs;
    this.#options = options;
    const archive = Archive.open(join(directory, 'archive'), mysqld.version);
    const say = (code: BackupEventCode, text: string): void => this.#say(code, text);
    this.#archive = archive;
    this.#uploader = new Uploader({ ...options, archive });
    this.#follower = new Follower({ archive, members, access, mysqlbinlog, say });
  }

  /** Begins to archive binlogs, to upload them, and to make copies when they are due. */
  start(): void {
    // Left by a process that was killed while it made one.
    const left = rm(this.#copyDirectory, { recursive: true, force: true });
    this.#cleared = left.catch(() => undefined);
    this.#running = Promise.all([
      this.#repeat(LOOK_MS, () => this.#look()),
      this.#repeat(this.#options.uploadMs, () => this.#upload()),
      this.#repeat(LOOK_MS, () => this.#maintain()),
    ]);
  }

  /** Uploads what there is, and ends. */
  async stop(): Promise<void> {
    this.#over.abort(new Error('The backup process is shutting down.'));
    await this.#running;
    await this.#follower.stop();
    await this.#uploader.uploadNew(AbortSignal.timeout(LAST_UPLOAD_MS));
  }

  get status(): BackupView {
    const { catalog, currentAt } = this.#uploader;
    const copies = catalog.copies.filter(({ takenAt }) => takenAt > this.#damagedAt);
    const copy = catalog.copies.at(-1);
    const range = rangesOf({ ...catalog, copies }).at(-1);
    const gaps = gapsOf(catalog);
    const problems = new Set(this.#problems.values());
    if (gaps.at(-1)?.to === null) problems.add(OPEN_GAP);
    const iso = (ms = 0): string | null => (ms === 0 ? null : new Date(ms).toISOString());
    return {
      repository: this.#options.repository.location,
      copiedAt: iso(copy?.takenAt),
      provenAt: iso(copy?.provenAt),
      restorableFrom: iso(range?.from),
      restorableUntil: iso(range?.to),
      gaps: gaps.map(({ from, to }) => ({ from: new Date(from).toISOString(), to: iso(to ?? 0) })),
      uploadedAt: new Date(currentAt).toISOString(),
      work: this.#work ?? this.#upkeep,
      problem: [...problems].join(' ') || null,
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

  async #upload(): Promise<void> {
    if (!this.#follower.isInDoubt) await this.#uploader.uploadNew(this.#over.signal);
  }

  #say(code: BackupEventCode, text: string): void {
    if (code === 'BINLOG_ARCHIVE_GAP') this.#nextCopyAt = 0;
    this.#events = [...this.#events, { at: new Date().toISOString(), code, text }].slice(
      -EVENTS_KEPT,
    );
    this.#options.log(code, text);
  }

  get #copyDirectory(): string {
    return join(this.#options.directory, 'copy');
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
    const { problem } = this.#uploader;
    // A copy may have failed for the same reason.
    if (problem === undefined && this.#problems.has('upload')) this.#nextCopyAt = 0;
    this.#settle('upload', problem);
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

  async #maintain(): Promise<void> {
    await this.#archive.deleteExpired().catch(() => undefined);
    await this.#copyWhenDue();
    await this.#checkWhenDue();
    if (this.#uploader.isPruneDue) await this.#uploader.prune(this.#over.signal);
  }

  async #copyWhenDue(): Promise<void> {
    const { copies, sections } = this.#archive.catalog;
    const last = copies.at(-1);
    const section = sections.at(-1);
    if (this.#archive.isRecovering) return;
    if (section === undefined || !this.#follower.isWhole || Date.now() < this.#nextCopyAt) return;
    const isOfSection = last !== undefined && !needsCopy(this.#archive.catalog);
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
    const { signal } = this.#over;
    // What is forgotten need not be whole.
    await this.#uploader.prune(signal);
    this.#upkeep = 'checking the integrity of the repository';
    const part = (Math.floor(Date.now() / DAY_MS) % CHECKED_IN_DAYS) + 1;
    const check = (): Promise<void> => repository.check(part, CHECKED_IN_DAYS, signal);
    const failure = await this.#uploader.withoutPrune(check).then(
      () => undefined,
      (error: Error) => error,
    );
    this.#upkeep = null;
    if (signal.aborted) return;
    if (failure === undefined) this.#damagedAt = 0;
    if (failure instanceof DamagedError) this.#damagedAt ||= Date.now();
    const problem = failure?.message;
    const isNew = problem !== undefined && !this.#problems.has('check');
    this.#settle('check', problem);
    // A new copy uploads again what it finds missing.
    if (isNew) await this.copy().catch(() => undefined);
  }

  async #makeCopy(): Promise<Copy> {
    const { programs, access, repository } = this.#options;
    const archive = this.#archive;
    const { signal } = this.#over;
    // One that is away should not cost the members a copy.
    await repository.find();
    await this.#cleared;
    const copy = await makeCopy({
      mysqld: programs.mysqld,
      access,
      repository,
      archive,
      follower: this.#follower,
      directory: this.#copyDirectory,
      signal,
      report: (text) => {
        this.#work = text;
      },
    });
    await this.#awaitBinlogs(copy);
    // It counts once the repository knows of it.
    await this.#uploader.upload(signal, () => {
      const { catalog } = archive;
      archive.setCopies(copiesToKeep({ ...catalog, copies: [...catalog.copies, copy] }));
    });
    return copy;
  }

  /** The clone of a lagging replica reaches its own time only with the binlogs up to then. */
  async #awaitBinlogs(copy: Copy): Promise<void> {
    for (;;) {
      const { catalog } = this.#archive;
      const section = sectionOf(catalog, copy);
      if (section !== undefined && section.until >= copy.takenAt) return;
      if (section !== catalog.sections.at(-1)) {
        throw new Problem(
          'The full backup precedes a gap in the binary logs. It is discarded and retried.',
          { code: 'BACKUP_FAILED' },
        );
      }
      this.#work = `waiting for the binary logs up to ${timeText(copy.takenAt)}`;
      await sleep(LOOK_MS, undefined, { signal: this.#over.signal });
    }
  }

  async #copy(): Promise<string> {
    try {
      this.#work = 'waiting for the backup repository';
      const copy = await this.#uploader.withoutPrune(() => this.#makeCopy());
      this.#isToCheck = true;
      this.#upkeep = 'pruning the repository';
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
