import { existsSync, lstatSync, readFileSync, writeFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Output } from '../../../common/system/run.ts';
import { Archive, binlogPath, UPLOADED } from '../binlogs/archive.ts';
import { type Catalog, filesOf, snapshotsOf, parseCatalog } from './catalog.ts';
import { FullVolumeGuard } from './full-volume-guard.ts';
import { DamagedError, LockedError, MissingError, unreadable } from './restic-errors.ts';
import { type RepositoryOptions, type ResticOptions, runRestic } from './restic.ts';

export type { RepositoryOptions } from './restic.ts';

/** The file in the backup working directory that records the repository's location. */
export const NOTED = 'repository';

/** An entry in the output of `restic snapshots`. */
export interface Snapshot {
  readonly id: string;
  /** The cluster ID, which is stored in restic's hostname field. */
  readonly hostname: string;
  /** The time of the snapshot, in ISO 8601 format. */
  readonly time: string;
  readonly tags?: readonly string[];
}

/** The backups of one cluster in the repository. */
export interface Archived {
  /** The ID of the cluster's latest binlog snapshot. */
  readonly snapshot: string;
  readonly catalog: Catalog;
}

/** Options for {@link Repository.upload}. */
export interface Upload extends Pick<ResticOptions, 'onLockLeft'> {
  readonly cluster: string;
  /** The snapshot's tag. Binlogs and full backups have different retention rules. */
  readonly kind: 'binlogs' | 'copy';
  /** A further tag, which identifies the upload (see lineage.ts). */
  readonly tag?: string;
  readonly directory: string;
  /** The paths to upload, relative to `directory`. */
  readonly names: readonly string[];
  /** Called with the completed fraction (0 to 1) whenever the upload makes progress. */
  readonly report: (share: number) => unknown;
}

/** Selects a snapshot: by ID, or as a cluster's latest binlog snapshot at the time of reading. */
export type Source = string | { readonly binlogsOf: string };

/** Options for {@link Repository.restore}. */
export interface Download {
  readonly directory: string;
  /** The files to download. Default: all files. */
  readonly names?: readonly string[];
  /** Receives a message when a request fails, or the download has to start over. */
  readonly report?: (text: string) => void;
  /** Whether to rebuild the index of a corrupt repository. Otherwise the download only reads. */
  readonly mayRepair?: boolean;
}

/**
 * The maximum amount of data that one `restic prune` repacks. A prune blocks backup uploads, so it
 * must stay short even when many backups have expired.
 */
const REPACK_MOST = 64 * 2 ** 20;
/**
 * The maximum number of snapshots per `restic forget`. Thousands accumulate during a long full
 * backup.
 */
const FORGET_MOST = 250;
/** The number of binlog snapshots to keep. Each has all retained binlogs that are not offloaded. */
const UPLOADS_KEPT = 2;
/**
 * If more than this percentage of the repository is unused after a prune, the prune must run again.
 * A complete prune leaves at most 5%, so a higher value means that restic stopped at the size limit
 * `REPACK_MOST`.
 */
const UNUSED_MOST_PERCENT = 6;

/** The minimum interval between index rebuilds of a corrupt repository. */
const REBUILD_INTERVAL_MS = 3600 * 1000;
/**
 * The number of attempts to lock the repository outside the uploader. Retries are needed because an
 * upload may hold the lock.
 */
const LOCK_TRIES = 30;
const LOCK_AGAIN_MS = 500;
/** Each long download of corrupt data can coincide with a prune, so the attempts are limited. */
const READ_TRIES = 3;

/** Runs one restic command that locks the repository. */
type Step = (args: readonly string[]) => Promise<string>;

/** A restic repository. On failure, every method throws a Problem that includes the remedy. */
export class Repository {
  readonly #options: RepositoryOptions;
  /** The earliest time of the next index rebuild (monotonic ms). */
  #rebuildAgainAt = 0;

  constructor(options: RepositoryOptions) {
    this.#options = options;
  }

  get location(): string {
    return this.#options.location;
  }

  /** Checks that the repository exists and that the password is correct. */
  async find(): Promise<void> {
    await this.#run(['cat', 'config', '--no-lock']);
  }

  /**
   * Returns false only if nothing exists at the repository's location.
   * @throws Problem if that cannot be determined
   */
  async exists(): Promise<boolean> {
    try {
      await this.find();
      return true;
    } catch (error) {
      // If the path exists but restic finds no repository there, throw instead of returning false.
      // The path may be an unmounted mount point, a dangling link, or a repository that has lost a
      // file.
      const isAbsent =
        error instanceof MissingError &&
        !(isAbsolute(this.location) && lstatSync(this.location, { throwIfNoEntry: false }));
      if (isAbsent) return false;
      throw error;
    }
  }

  /** Initializes the repository unless it already exists. */
  async create(): Promise<void> {
    try {
      await this.find();
    } catch (error) {
      if (!(error instanceof MissingError)) throw error;
      await this.#restic(['init']);
    }
  }

  /**
   * Uploads files as a new restic snapshot.
   * @returns the ID of the snapshot and its size in bytes
   */
  async upload(
    { cluster, kind, tag, directory, names, report, onLockLeft }: Upload,
    signal: AbortSignal,
  ): Promise<{ readonly id: string; readonly bytes: number }> {
    using guard = new FullVolumeGuard(this.location);
    let last: unknown;
    const onLine = (line: string): void => {
      // Report progress only if the byte count changed, because restic repeats its status while
      // stalled.
      const { percent_done: share, bytes_done: done } = parsed(line);
      if (typeof share === 'number' && done !== last) {
        guard.noteProgress();
        report(share);
      }
      last = done;
    };
    const tags = tag === undefined ? kind : `${kind},${tag}`;
    const args = ['backup', '--json', '--host', cluster, '--tag', tags, ...names];
    const options = {
      cwd: directory,
      signal: AbortSignal.any([signal, guard.signal]),
      onLine,
      onLockLeft,
      isLong: kind === 'copy',
    };
    const send = (): Promise<string> => this.#restic(args, options);
    const output = await send().catch((error: unknown) => {
      // Retry once after a corruption error: the unreadable data may belong to the previous
      // snapshot, which the retry does not read.
      if (error instanceof DamagedError) return send();
      throw error;
    });
    const { location } = this;
    // Check that the repository still exists: if its disk is unmounted during the upload, restic
    // recreates the directory and reports success.
    const isGone = isAbsolute(location) && !existsSync(join(location, 'config'));
    if (isGone) throw new MissingError(location);
    const summary = parsed(output.trim().split('\n').at(-1) ?? '');
    return { id: String(summary['snapshot_id']), bytes: Number(summary['total_bytes_processed']) };
  }

  /** Returns the latest catalog of each cluster in the repository. */
  async archived(): Promise<readonly Archived[]> {
    const { stdout, stderr } = await this.#execute([...SNAPSHOTS, '--tag', 'binlogs']);
    const latest = new Map(oldestFirst(stdout).map((one) => [one.hostname, one]));
    const all = await Promise.all(
      latest.values().map(async ({ id }) => {
        const text = await this.read(id, 'archive.json');
        return { snapshot: id, catalog: parseCatalog(text) };
      }),
    );
    // restic skips unreadable snapshots with only a warning. If there is such a warning and no full
    // backup was found, throw, so that a damaged repository is not mistaken for an empty one.
    const [warning] = /^.*(?:could not load|failed to load|Ignoring).*$/m.exec(stderr) ?? [];
    if (warning === undefined || all.some(({ catalog }) => catalog.copies.length > 0)) return all;
    throw unreadable(this.location, warning);
  }

  /** Reads one file from a snapshot as text. */
  async read(snapshot: string, name: string): Promise<string> {
    const args = ['dump', snapshot, `/${name}`];
    try {
      return await this.#run([...args, '--no-lock']);
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      return await this.#besidePrunes(args, {});
    }
  }

  /** Downloads a snapshot into a directory. A cluster's binlogs include the offloaded ones. */
  async restore(source: Source, download: Download, signal: AbortSignal): Promise<void> {
    if (typeof source === 'string') return await this.#download(source, download, signal);
    const { directory, names = [] } = download;
    // Only the catalog of this very snapshot tells which binlogs it lacks.
    const all = names.length === 0 ? [] : [UPLOADED[0], ...names];
    try {
      await this.#download(source, { ...download, names: all }, signal);
    } finally {
      // Also after corruption, because the older binlogs may be intact.
      if (Archive.isIn(directory)) await this.#downloadOffloaded(download, signal);
    }
  }

  async #downloadOffloaded(download: Download, signal: AbortSignal): Promise<void> {
    const wanted = new Set(download.names);
    const files = filesOf(Archive.read(download.directory)).filter(
      ({ name }) => wanted.size === 0 || wanted.has(binlogPath(name)),
    );
    for (const [snapshot, group] of Map.groupBy(files, (file) => file.snapshot)) {
      const names = group.map(({ name }) => binlogPath(name));
      if (snapshot !== undefined) await this.#download(snapshot, { ...download, names }, signal);
    }
  }

  async #download(
    source: Source,
    { directory, names = [], report, mayRepair = false }: Download,
    signal: AbortSignal,
  ): Promise<void> {
    const which =
      typeof source === 'string' ? [source] : ['latest', ...binlogUploads(source.binlogsOf)];
    const only = names.flatMap((name) => ['--include', `/${name}`]);
    const args = ['restore', ...which, '--target', directory, ...only];
    const onRetry = (reason: string): void => report?.(`retrying a download: ${reason}`);
    const options = { signal, isLong: true, onRetry };
    const download = (): Promise<string> => this.#besidePrunes(args, options, report);
    await (mayRepair ? this.#withRepair(download, signal) : download());
  }

  /**
   * Runs a read command without a lock, so that it works on a full or read-only repository. A
   * concurrent prune can then make intact data appear to be missing. It deletes the old index files
   * before any data, which tells that case from corruption.
   */
  async #besidePrunes(
    args: readonly string[],
    options: ResticOptions,
    report?: Download['report'],
  ): Promise<string> {
    const indexFiles = async (): Promise<ReadonlySet<string>> =>
      new Set(
        (await this.#run(['list', 'index', '--no-lock'], { ...options, isLong: false })).split(
          '\n',
        ),
      );
    for (let tries = 1; ; tries += 1) {
      const before = await indexFiles();
      try {
        return await this.#run([...args, '--no-lock'], options);
      } catch (error) {
        if (!(error instanceof DamagedError) || tries === READ_TRIES) throw error;
        if (before.isSubsetOf(await indexFiles())) throw error;
      }
      report?.('a prune has moved data in the backup repository; downloading again');
    }
  }

  /**
   * Removes expired snapshots and prunes their data. The work blocks backup uploads, so it is split
   * into short steps.
   * @param kept the snapshot IDs of the full backups and offloaded binlogs to keep
   * @param inTurn runs one step between two uploads
   * @returns false if there is more to remove
   */
  async tidy(
    cluster: string,
    kept: readonly string[],
    inTurn = (step: () => Promise<string>): Promise<string> => step(),
    { uploadsKept = UPLOADS_KEPT, repackBytes = REPACK_MOST } = {},
  ): Promise<boolean> {
    const step: Step = (args) => inTurn(() => this.#restic(args));
    await this.unlock();
    const found = await this.snapshots(['--host', cluster, '--tag', 'copy']);
    const uploads = await this.uploadsOf(cluster);
    const old = [...found, ...uploads.slice(0, -uploadsKept)]
      .map(({ id }) => id)
      .filter((id) => !kept.some((one) => id.startsWith(one)));
    await this.forget(old, step);
    return await this.prune(repackBytes, step);
  }

  /** Removes snapshots, but not yet their data. */
  async forget(
    ids: readonly string[],
    step: Step = (args) => this.#whenUnlocked(args),
  ): Promise<void> {
    for (let at = 0; at < ids.length; at += FORGET_MOST)
      await step(['forget', ...ids.slice(at, at + FORGET_MOST)]);
  }

  /** Removes data that is in no snapshot. @returns false if there is more to remove */
  async prune(
    repackBytes: number = REPACK_MOST,
    step: Step = (args) => this.#whenUnlocked(args),
  ): Promise<boolean> {
    const most = `${Math.max(1, Math.floor(Math.min(repackBytes, REPACK_MOST) / 1024))}K`;
    const output = await step(['prune', '--max-repack-size', most]);
    const [, unused = 0] = /^unused size after prune: .*\(([\d.]+)%/m.exec(output) ?? [];
    return Number(unused) <= UNUSED_MOST_PERCENT;
  }

  /**
   * Reads a subset of the stored data and verifies its checksums.
   * @param part the subset to read, from 1 to `parts`
   * @throws Problem if the repository is corrupt
   */
  async check(part: number, parts: number, signal: AbortSignal): Promise<void> {
    await this.#restic(['check', '--no-lock', `--read-data-subset=${part}/${parts}`], {
      signal,
      isLong: true,
    });
  }

  /** Removes the locks of processes that were killed. */
  async unlock(): Promise<void> {
    await this.#restic(['unlock']);
  }

  async count(kind: 'locks' | 'snapshots'): Promise<number> {
    return (await this.#run(['list', kind, '--no-lock'])).split('\n').filter(Boolean).length;
  }

  /** Lists the snapshots that match restic's filter arguments, oldest first. */
  async snapshots(which: readonly string[] = []): Promise<readonly Snapshot[]> {
    const { stdout, stderr } = await this.#execute([...SNAPSHOTS, ...which]);
    // restic exits with 0 even if the listing itself fails.
    const [warning] = /^.*could not load snapshots.*$/m.exec(stderr) ?? [];
    if (warning !== undefined) throw unreadable(this.location, warning);
    return oldestFirst(stdout);
  }

  /** Lists a cluster's binlog snapshots, oldest first. */
  uploadsOf(cluster: string): Promise<readonly Snapshot[]> {
    return this.snapshots(binlogUploads(cluster));
  }

  #restic(args: readonly string[], options: ResticOptions = {}): Promise<string> {
    return this.#withRepair(() => this.#run(args, options), options.signal);
  }

  /** Repeats a command that has found corruption, after rebuilding the index. */
  async #withRepair(command: () => Promise<string>, signal?: AbortSignal): Promise<string> {
    try {
      return await command();
    } catch (error) {
      if (!(error instanceof DamagedError) || !(await this.#repair(signal))) throw error;
      return await command();
    }
  }

  async #repair(signal?: AbortSignal): Promise<boolean> {
    if (performance.now() < this.#rebuildAgainAt) return false;
    this.#rebuildAgainAt = performance.now() + REBUILD_INTERVAL_MS;
    return await this.rebuildIndex(signal).then(
      () => true,
      () => false,
    );
  }

  /**
   * Rebuilds the repository's index, which replaces lost index files. The new index omits any data
   * that the repository has lost, so the next full backup uploads that data again.
   */
  async rebuildIndex(signal?: AbortSignal): Promise<void> {
    await this.#whenUnlocked(['repair', 'index'], { ...(signal && { signal }) });
  }

  /** Runs a command that needs the exclusive lock, between other processes' uploads. */
  async #whenUnlocked(args: readonly string[], options: ResticOptions = {}): Promise<string> {
    for (let tries = 1; ; tries += 1) {
      try {
        await this.#run(['unlock'], options);
        return await this.#run(args, options);
      } catch (error) {
        if (!(error instanceof LockedError) || tries === LOCK_TRIES) throw error;
        await sleep(LOCK_AGAIN_MS);
      }
    }
  }

  async #run(args: readonly string[], options: ResticOptions = {}): Promise<string> {
    return (await this.#execute(args, options)).stdout;
  }

  #execute(args: readonly string[], options: ResticOptions = {}): Promise<Output> {
    return runRestic(this.#options, args, options);
  }
}

/**
 * Initializes the repository when its location is used for the first time.
 * @param directory the working directory, in which the location in use is recorded
 */
export async function findRepository(
  repository: Repository,
  archive: Archive,
  directory: string,
): Promise<void> {
  const noted = join(directory, NOTED);
  const known = existsSync(noted) ? readFileSync(noted, 'utf8') : undefined;
  // Never recreate a known repository. If it has disappeared, its disk is probably not mounted.
  if (known === repository.location) return;
  await repository.create();
  // If the repository's location has changed, the backup catalog still lists the full backups of
  // the old repository. Replace that list with this cluster's full backups in the new repository,
  // if any.
  if (known !== undefined) {
    const { cluster } = archive.catalog;
    const own = (await repository.archived()).find(({ catalog }) => catalog.cluster === cluster);
    archive.setCopies(own?.catalog.copies ?? []);
    archive.keepOffloaded(own === undefined ? [] : [own.snapshot, ...snapshotsOf(own.catalog)]);
  }
  writeFileSync(noted, repository.location);
}

const SNAPSHOTS = ['snapshots', '--no-lock', '--json'];

const oldestFirst = (json: string): readonly Snapshot[] =>
  (JSON.parse(json) as readonly Snapshot[]).toSorted(
    (a, b) => Date.parse(a.time) - Date.parse(b.time),
  );

const binlogUploads = (cluster: string): readonly string[] => [
  '--host',
  cluster,
  '--tag',
  'binlogs',
];

function parsed(line: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(line) as Record<string, unknown>;
  } catch {
    // restic can print a plain-text warning between its JSON lines.
    return {};
  }
}
