import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskProblem, Problem } from '../../common/errors/problem.ts';
import { freeBytes } from '../../common/system/directories.ts';
import { printable } from '../../common/terminal/printable.ts';
import type { ArchiverOptions } from './archiver-options.ts';
import { Archive } from './binlogs/archive.ts';
import { Follower } from './binlogs/follow.ts';
import { type BackupEventCode, type Part, PART_EVENTS } from './events.ts';
import { Backoff } from './full/backoff.ts';
import { makeCopy } from './full/copy.ts';
import { isCopyDue } from './full/schedule.ts';
import {
  type Copy,
  gapsOf,
  needsCopy,
  rangesOf,
  retentionOf,
  sectionOf,
  timeText,
} from './repository/catalog.ts';
import { DamagedError } from './repository/restic-errors.ts';
import { afterCopy, expiryWarning, requestRetention } from './repository/retention-change.ts';
import { Uploader } from './repository/uploader.ts';
import { isWorthCopying, workLimits } from './space/limits.ts';
import { SpaceMonitor } from './space/monitor.ts';
import { Quota } from './space/quota.ts';
import { lacksWorkSpace, Reclaimer } from './space/reclaimer.ts';
import type { BackupView, VolumeView } from './status.ts';

const POSTPONED_MS = 3_600_000;

/** The interval between polls of the members. */
const POLL_MS = 1000;
/** The interval between measurements of the free space. */
const SPACE_MS = 3000;
/** The timeout for the final upload at shutdown. */
const LAST_UPLOAD_MS = 8000;
/** How long a new built-in repository leaves the CPU to an installation that is starting. */
const FIRST_START_MS = 8000;
const DAY_MS = 24 * 3600 * 1000;
const CHECKED_IN_DAYS = 7;
const EVENTS_KEPT = 20;
const OPEN_GAP =
  'New transactions cannot be restored until the next full backup is verified. It starts ' +
  'automatically while all members are healthy.';

/**
 * The main loop of the backup process. It archives a cluster's binlogs continuously and takes full
 * backups. A full backup is listed only after it was restored and compared with the live data.
 */
export class Archiver {
  readonly #options: ArchiverOptions;
  readonly #archive: Archive;
  readonly #follower: Follower;
  readonly #uploader: Uploader;
  readonly #quota: Quota | undefined;
  readonly #space: SpaceMonitor;
  readonly #reclaimer: Reclaimer;
  readonly #retries: Backoff;
  readonly #over = new AbortController();
  readonly #problems = new Map<Part, string>();
  #events: BackupView['events'] = [];
  #work: string | null = null;
  /** The status text of the repository maintenance that runs after a full backup. */
  #upkeep: string | null = null;
  #running: Promise<unknown> = Promise.resolve();
  #cleared: Promise<unknown> = Promise.resolve();
  #copying: Promise<string> | undefined;
  #copyFailure: unknown;
  /** A verified full backup that no uploaded catalog lists yet. */
  #unlisted: Copy | undefined;
  #isToCheck = false;
  /** When an integrity check first found the repository corrupt (Unix time in ms), or 0. */
  #damagedAt = 0;

  constructor(options: ArchiverOptions) {
    const { members, access, directory, builtInMiB: limitMiB } = options;
    const { mysqld, mysqlbinlog } = options.programs;
    this.#options = options;
    const archive = Archive.open(join(directory, 'archive'), mysqld.version);
    const say = (code: BackupEventCode, text: string): void => this.#say(code, text);
    this.#archive = archive;
    this.#retries = new Backoff(directory);
    const uploader = new Uploader({
      ...options,
      archive,
      mustOffload: () => this.#mustOffload,
      onFork: (previous) => this.#noteFork(previous),
    });
    const { location } = options.repository;
    this.#uploader = uploader;
    const quota = limitMiB === undefined ? undefined : new Quota({ location, archive, limitMiB });
    const whyPaused = (): string | undefined => quota?.whyFull(this.#copying !== undefined);
    this.#quota = quota;
    this.#space = new SpaceMonitor({ directory, location, archive, quota, say });
    this.#reclaimer = new Reclaimer({ location, archive, uploader, quota, say });
    this.#follower = new Follower({ archive, members, access, mysqlbinlog, whyPaused, say });
  }

  /** Starts the loops that archive binlogs, upload them, and take full backups when due. */
  start(): void {
    // Remove the files left by a process that was killed during a full backup.
    const left = rm(this.#copyDirectory, { recursive: true, force: true });
    this.#cleared = left.catch(() => undefined);
    this.#settle('copy', this.#retries.killedProblem);
    this.#requestRetention();
    const isNew = this.#quota !== undefined && this.#archive.catalog.copies.length === 0;
    const { signal } = this.#over;
    const due = sleep(isNew ? FIRST_START_MS : 0, undefined, { signal }).catch(() => undefined);
    this.#running = Promise.all([
      this.#repeat(POLL_MS, () => this.#poll()),
      due.then(() => this.#repeat(this.#options.uploadMs, () => this.upload())),
      due.then(() => this.#repeat(POLL_MS, () => this.#maintain())),
    ]);
    // A shutdown does not wait for this loop, which a network file system can block.
    void this.#repeat(SPACE_MS, () =>
      this.#space.poll({
        isCopying: this.#copying !== undefined,
        uploadsFail: this.#problems.has('upload'),
      }),
    );
  }

  /** Stops the loops and uploads the remaining binlogs. */
  async stop(): Promise<void> {
    this.#over.abort(new Error('The backup process is shutting down.'));
    await this.#running;
    await this.#follower.stop();
    await this.#uploader.uploadNew(AbortSignal.timeout(LAST_UPLOAD_MS), false, true);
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
      reachesMysql: this.#follower.reachesMysql,
      volumes: this.#space.volumes,
      origin: this.#uploader.notice ?? null,
      expiry: expiryWarning(this.#archive.catalog) ?? null,
      problem: [...problems].join(' ') || null,
      events: this.#events,
    };
  }

  /**
   * Takes a full backup now, or waits for the one in progress.
   * @returns a summary for the user, once the backup is verified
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

  /** @param isForced whether to upload even without new transactions, which advances the time */
  async upload(isForced = false): Promise<void> {
    if (!this.#follower.isInDoubt) await this.#uploader.uploadNew(this.#over.signal, isForced);
  }

  /** Declares that this installation has moved. @returns a summary for the user */
  async adopt(): Promise<string> {
    const text = await this.#uploader.adopt();
    await this.upload(true);
    return text;
  }

  #say(code: BackupEventCode, text: string): void {
    if (code === 'BINLOG_ARCHIVE_GAP') this.#retries.hurry();
    this.#events = [...this.#events, { at: new Date().toISOString(), code, text }].slice(
      -EVENTS_KEPT,
    );
    this.#options.log(code, text);
  }

  #requestRetention(): void {
    const { catalog } = this.#archive;
    const retention = requestRetention(catalog, this.#options.retention, Date.now());
    this.#archive.note({ retention });
    const warning = expiryWarning(this.#archive.catalog);
    if (warning !== undefined && retention.shorter !== retentionOf(catalog).shorter)
      this.#say('BACKUP_RETENTION_SHORTENED', `${warning.cause} ${warning.remedy}`);
  }

  #noteFork(previous: string): void {
    this.#retries.hurry();
    this.#unlisted = undefined;
    this.#say(
      'BACKUP_FORKED',
      `the backups of the cluster ${previous} belong to another installation, or were removed; ` +
        `this one continues as the cluster ${this.#archive.catalog.cluster}, with a new full backup`,
    );
  }

  get #copyDirectory(): string {
    return join(this.#options.scratch ?? this.#options.directory, 'copy');
  }

  /** Local binlogs are kept while the repository may be corrupt, because they can repair it. */
  get #mustOffload(): boolean {
    if (this.#problems.has('check')) return false;
    // The built-in repository is on the same disk, so local copies would only take space.
    if (this.#quota !== undefined) return true;
    const { offloadBelow } = workLimits(this.#archive.catalog);
    return lacksWorkSpace(this.#copyFailure) || freeBytes(this.#options.directory) < offloadBelow;
  }

  get #repositoryVolume(): VolumeView | undefined {
    return this.#space.volumes.find(({ name }) => name === 'repository');
  }

  /** Sets or clears a component's problem, and records an event when it fails or recovers. */
  #settle(part: Part, problem: string | undefined): void {
    const before = this.#problems.get(part);
    if (problem === undefined) this.#problems.delete(part);
    else this.#problems.set(part, printable(problem));
    const { failed, recovered, text } = PART_EVENTS[part];
    if (problem !== undefined && before === undefined) this.#say(failed, printable(problem));
    if (problem === undefined && before !== undefined) this.#say(recovered, text);
  }

  async #poll(): Promise<void> {
    const { problem } = this.#uploader;
    // Uploads have recovered. A full backup may have failed for the same reason, so retry it now.
    if (problem === undefined && this.#problems.has('upload')) this.#retries.hurry();
    this.#settle('upload', problem);
    this.#settle('prune', this.#uploader.pruneProblem);
    try {
      await this.#follower.poll();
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
    const state = {
      volume: this.#repositoryVolume,
      failures: [this.#uploader.failure, this.#copyFailure],
      isIntact: !this.#problems.has('check'),
    };
    if (!this.#follower.isInDoubt) await this.#reclaimer.reconcile(state, this.#over.signal);
    await this.#copyWhenDue();
    await this.#checkWhenDue();
    if (this.#uploader.isPruneDue) await this.#uploader.prune(this.#over.signal);
  }

  /** A missing member postpones a backup, since its repair may need the donor, but not for long. */
  #mayCopy(last: Copy | undefined): boolean {
    const { isWhole, hasReplica } = this.#follower;
    if (isWhole || !hasReplica || last === undefined) return isWhole;
    return isCopyDue(this.#options.schedule, last.takenAt, Date.now() - POSTPONED_MS);
  }

  async #copyWhenDue(): Promise<void> {
    // A backup that failed only at its last upload needs no repetition, which might not fit.
    const listed = this.#uploader.catalog.copies.find((copy) => copy === this.#unlisted);
    if (listed !== undefined && this.#copying === undefined) return void this.#complete(listed);
    const { copies, sections } = this.#archive.catalog;
    const last = copies.at(-1);
    const section = sections.at(-1);
    if (this.#archive.isRecovering) return;
    if (section === undefined || !this.#mayCopy(last) || !this.#retries.isDue) return;
    const isOfSection = last !== undefined && !needsCopy(this.#archive.catalog);
    const isRecent = isOfSection && !isCopyDue(this.#options.schedule, last.takenAt, Date.now());
    // The last backup may be a copy of a replica that has since been found to differ.
    const isFresh =
      isRecent &&
      !this.#follower.members.some(
        ({ differedAt = 0 }) => last.takenAt < differedAt && differedAt < Date.now(),
      );
    // Only a new full backup lets the binlogs since the last one be deleted from a full repository.
    const volume = this.#repositoryVolume;
    const freesSpace = !!volume?.warning && isWorthCopying(this.#archive.catalog, volume);
    if (isFresh && last === this.#unlisted) return;
    if (isFresh && !freesSpace && !this.#problems.has('copy')) return;
    await this.copy().catch(() => undefined);
  }

  /**
   * Checks the integrity of a subset of the repository after each full backup. The subset rotates
   * daily, so the whole repository is read within a week.
   */
  async #checkWhenDue(): Promise<void> {
    if (!this.#isToCheck || this.#copying !== undefined) return;
    this.#isToCheck = false;
    const { repository } = this.#options;
    const { signal } = this.#over;
    // Prune first, because corruption in expired snapshots does not matter.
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
    // When the integrity check first fails, take a full backup, which uploads any lost data again.
    if (isNew) await this.copy().catch(() => undefined);
  }

  async #makeCopy(): Promise<Copy> {
    const { programs, repository } = this.#options;
    const archive = this.#archive;
    const { signal } = this.#over;
    // Check that the repository is reachable before putting the load of a clone on a member.
    await repository.find();
    await this.#cleared;
    const { cluster } = archive.catalog;
    const copy = await makeCopy({
      ...this.#options,
      mysqld: programs.mysqld,
      archive,
      follower: this.#follower,
      quota: this.#quota,
      directory: this.#copyDirectory,
      signal,
      report: (text) => {
        this.#work = text;
      },
    });
    await this.#awaitBinlogs(copy);
    // The backup is complete only once the catalog that lists it is uploaded.
    await this.#uploader.upload(signal, () => {
      const { catalog } = archive;
      // The installation that keeps the old ID would prune this backup.
      if (catalog.cluster !== cluster) {
        throw new Problem('The cluster ID changed during the full backup, which is retried.', {
          code: 'BACKUP_FAILED',
        });
      }
      const next = afterCopy(catalog, copy);
      archive.note({ retention: retentionOf(next) });
      archive.setCopies(next.copies);
      this.#unlisted = copy;
    });
    return copy;
  }

  /**
   * Waits until the binlogs are archived up to the time at which a full backup was taken. A backup
   * cloned from a lagging replica lacks the latest transactions, so a restore to that time must
   * read them from the binlogs.
   */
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
      await sleep(POLL_MS, undefined, { signal: this.#over.signal });
    }
  }

  /** Records a full backup that the repository's catalog lists. @returns a summary for the user */
  #complete(copy: Copy): string {
    this.#isToCheck = true;
    this.#upkeep = 'pruning the repository';
    [this.#copyFailure, this.#unlisted] = [undefined, undefined];
    this.#settle('copy', undefined);
    const which = `${timeText(copy.takenAt)} (${(copy.bytes / 1e6).toFixed(0)} MB)`;
    const text = `the full backup of ${which} was verified by a test restore`;
    this.#say('BACKUP_VERIFIED', text);
    return text;
  }

  async #copy(): Promise<string> {
    try {
      this.#work = 'starting a full backup';
      const copy = (): Promise<Copy> => this.#uploader.withoutPrune(() => this.#makeCopy());
      return this.#complete(await this.#retries.attempt(copy));
    } catch (error) {
      this.#copyFailure = error;
      if (!this.#over.signal.aborted) this.#settle('copy', (error as Error).message);
      throw error;
    }
  }
}
