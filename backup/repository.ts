import { existsSync, lstatSync, readFileSync, writeFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Program, type RunOptions, argvOf, run } from '../common/system/run.ts';
import { environment } from '../config/environment.ts';
import type { Archive } from './archive.ts';
import type { Catalog } from './catalog.ts';
import { DamagedError, explained, LockedError, MissingError, unreadable } from './restic-errors.ts';

/** What {@link Repository} needs. */
export interface RepositoryOptions {
  readonly restic: Program;
  /** A directory, `s3:…`, `sftp:…`, or whatever else restic knows. */
  readonly location: string;
  readonly password: string;
  /** Absolute path of a directory in which restic keeps what it has read. */
  readonly cacheDir: string;
  /** How long a download waits for a prune to end, ms. Default: two minutes. */
  readonly lockWaitMs?: number;
}

/** Name of the file in the directory of backups that says where the repository is. */
export const NOTED = 'repository';

/** One upload, as restic lists it. */
interface Snapshot {
  readonly id: string;
  /** The cluster that it is of. */
  readonly hostname: string;
  /** ISO 8601. */
  readonly time: string;
}

/** What is archived of one cluster. */
export interface Archived {
  /** Its last upload. */
  readonly snapshot: string;
  readonly catalog: Catalog;
}

/** What to upload. */
export interface Upload {
  readonly cluster: string;
  /** Each has its own rules of how long it is kept. */
  readonly kind: 'binlogs' | 'copy';
  readonly directory: string;
  /** Names in the directory. */
  readonly names: readonly string[];
  /** Told how much is done, 0 to 1, whenever that has grown. */
  readonly report: (share: number) => unknown;
}

/** An upload: by its id, or whichever has the latest binlogs of a cluster when it is read. */
export type Source = string | { readonly binlogsOf: string };

/** Where a download goes. */
export interface Download {
  readonly directory: string;
  /** Default: all files. */
  readonly names?: readonly string[];
  /** Told when it waits for a lock. */
  readonly report?: (text: string) => void;
}

/**
 * A prune locks uploads out. It rewrites at most this much, so that its duration does not depend on
 * how much has expired.
 */
const REPACK_MOST = '64M';
/** Thousands of uploads accumulate during a long full backup. So many are removed in one step. */
const FORGET_MOST = 250;
/** Each upload of binlogs has all of them. */
const UPLOADS_KEPT = 2;
/** restic aims at 5 % of unused data. More than this means that a prune stopped at its limit. */
const UNUSED_MOST_PERCENT = 6;
/** A lock that is held for longer was left by a machine that is gone, ms. */
const LOCK_WAIT_MS = 120_000;

/** At most so often the lists of a damaged repository are made anew, ms. */
const MEND_EVERY_MS = 3600 * 1000;
/** An upload may be under way: so often the repository is asked for again, and after this, ms. */
const LOCK_TRIES = 30;
const LOCK_AGAIN_MS = 500;

/** A restic repository. Every method throws a Problem with one sentence that says what to do. */
export class Repository {
  readonly #options: RepositoryOptions;
  readonly #env: Readonly<Record<string, string>>;
  /** Monotonic, ms. */
  #mendAgainAt = 0;

  constructor(options: RepositoryOptions) {
    const { restic, location, password, cacheDir } = options;
    this.#options = options;
    // Credentials of its server may stand in `.env`.
    const given = Object.entries(environment()).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, value]],
    );
    this.#env = {
      ...Object.fromEntries(given),
      ...restic.env,
      RESTIC_REPOSITORY: location,
      RESTIC_PASSWORD: password,
      RESTIC_CACHE_DIR: cacheDir,
      RESTIC_PROGRESS_FPS: '2',
      // They would go before these.
      RESTIC_REPOSITORY_FILE: '',
      RESTIC_PASSWORD_FILE: '',
      RESTIC_PASSWORD_COMMAND: '',
    };
  }

  get location(): string {
    return this.#options.location;
  }

  /** Sees whether the repository is there, and the password opens it. */
  async find(): Promise<void> {
    await this.#restic(['cat', 'config', '--no-lock']);
  }

  /** False only if nothing is at its location. @throws Problem when that cannot be determined */
  async exists(): Promise<boolean> {
    try {
      await this.find();
      return true;
    } catch (error) {
      // A mount point without its disk, a dangling link, or a repository that has lost a file.
      const isAbsent =
        error instanceof MissingError &&
        !(isAbsolute(this.location) && lstatSync(this.location, { throwIfNoEntry: false }));
      if (isAbsent) return false;
      throw error;
    }
  }

  /** Makes the repository, unless it is there. */
  async create(): Promise<void> {
    try {
      await this.find();
    } catch (error) {
      if (!(error instanceof MissingError)) throw error;
      await this.#restic(['init']);
    }
  }

  /** @returns the id of the upload, and how many bytes it holds */
  async upload(
    { cluster, kind, directory, names, report }: Upload,
    signal: AbortSignal,
  ): Promise<{ readonly id: string; readonly bytes: number }> {
    let last: unknown;
    const onLine = (line: string): void => {
      // restic repeats its status while the repository does not respond.
      const { percent_done: share, bytes_done: done } = parsed(line);
      if (typeof share === 'number' && done !== last) report(share);
      last = done;
    };
    const args = ['backup', '--json', '--host', cluster, '--tag', kind, ...names];
    const send = (): Promise<string> => this.#restic(args, { cwd: directory, signal, onLine });
    const said = await send().catch((error: unknown) => {
      // It may be the upload before this one that cannot be read. It is not asked for again.
      if (error instanceof DamagedError) return send();
      throw error;
    });
    const { location } = this;
    // When a disk is unmounted meanwhile, restic goes on in a new directory, and all seems well.
    const isGone = isAbsolute(location) && !existsSync(join(location, 'config'));
    if (isGone) throw new MissingError(location);
    const summary = parsed(said.trim().split('\n').at(-1) ?? '');
    return { id: String(summary['snapshot_id']), bytes: Number(summary['total_bytes_processed']) };
  }

  /** All clusters that are archived here. */
  async archived(): Promise<readonly Archived[]> {
    const { stdout, stderr } = await this.#execute([...SNAPSHOTS, '--tag', 'binlogs']);
    const latest = new Map(oldestFirst(stdout).map((one) => [one.hostname, one]));
    const all = await Promise.all(
      latest.values().map(async ({ id }) => {
        const text = await this.read(id, 'archive.json');
        return { snapshot: id, catalog: JSON.parse(text) as Catalog };
      }),
    );
    // restic only warns of uploads that it cannot list or read. That must not look like no backup.
    const [warning] = /^.*(?:could not load|failed to load|Ignoring).*$/m.exec(stderr) ?? [];
    if (warning === undefined || all.some(({ catalog }) => catalog.copies.length > 0)) return all;
    throw unreadable(this.location, warning);
  }

  /** A file of an upload, as text. */
  async read(snapshot: string, name: string): Promise<string> {
    const args = ['dump', snapshot, `/${name}`];
    try {
      return await this.#run([...args, '--no-lock']);
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      // A prune may have moved the data meanwhile.
      return await this.#underLock(args, {});
    }
  }

  /** Writes an upload into a directory. */
  async restore(
    source: Source,
    { directory, names = [], report }: Download,
    signal: AbortSignal,
  ): Promise<void> {
    const which =
      typeof source === 'string' ? [source] : ['latest', ...binlogUploads(source.binlogsOf)];
    const only = names.flatMap((name) => ['--include', `/${name}`]);
    await this.#underLock(
      ['restore', ...which, '--target', directory, ...only],
      { signal },
      report,
    );
  }

  /** Reads with a lock if it can get one: during a prune, intact data can seem to be missing. */
  async #underLock(
    args: readonly string[],
    options: Pick<RunOptions, 'signal'>,
    report?: Download['report'],
  ): Promise<string> {
    const endMs = performance.now() + (this.#options.lockWaitMs ?? LOCK_WAIT_MS);
    for (;;) {
      try {
        return await this.#restic(args, options);
      } catch (error) {
        if (options.signal?.aborted || error instanceof DamagedError) throw error;
        // Its disk may be full or read-only.
        if (!(error instanceof LockedError)) return this.#restic([...args, '--no-lock'], options);
        if (performance.now() >= endMs) return this.#despite(error, args, options);
      }
      report?.('waiting for a prune of the backup repository to end');
      await this.unlock().catch(() => undefined);
      await sleep(LOCK_AGAIN_MS);
    }
  }

  /** restic checks all that it reads, so only a failure can be false. */
  #despite(lock: LockedError, args: readonly string[], options: RunOptions): Promise<string> {
    return this.#run([...args, '--no-lock'], options).catch((error: unknown) => {
      throw error instanceof DamagedError ? lock : error;
    });
  }

  /**
   * Removes what is not needed any more, in short steps. Nothing can be uploaded during a step.
   * @param copies ids of the full copies that stay
   * @param inTurn runs a step, between two uploads
   * @returns false when there is more to remove
   */
  async tidy(
    cluster: string,
    copies: readonly string[],
    inTurn = (step: () => Promise<string>): Promise<string> => step(),
  ): Promise<boolean> {
    const step = (args: readonly string[]): Promise<string> => inTurn(() => this.#restic(args));
    await this.unlock();
    const found = await this.#snapshots(['--host', cluster, '--tag', 'copy']);
    const old = [
      ...found.filter((one) => !copies.some((id) => one.id.startsWith(id))),
      ...(await this.#snapshots(binlogUploads(cluster))).slice(0, -UPLOADS_KEPT),
    ].map(({ id }) => id);
    while (old.length > 0) await step(['forget', ...old.splice(0, FORGET_MOST)]);
    const said = await step(['prune', '--max-repack-size', REPACK_MOST]);
    const [, unused = 0] = /^unused size after prune: .*\(([\d.]+)%/m.exec(said) ?? [];
    return Number(unused) <= UNUSED_MOST_PERCENT;
  }

  /**
   * Reads a part of everything that is stored, and compares it with its checksums.
   * @param part 1 to `parts`
   * @throws Problem when something is damaged
   */
  async check(part: number, parts: number, signal: AbortSignal): Promise<void> {
    await this.#restic(['check', '--no-lock', `--read-data-subset=${part}/${parts}`], { signal });
  }

  /** Removes the locks of processes that were killed. */
  async unlock(): Promise<void> {
    await this.#restic(['unlock']);
  }

  /** Oldest first. */
  async #snapshots(which: readonly string[]): Promise<readonly Snapshot[]> {
    return oldestFirst(await this.#restic([...SNAPSHOTS, ...which]));
  }

  async #restic(args: readonly string[], options: Omit<RunOptions, 'env'> = {}): Promise<string> {
    try {
      return await this.#run(args, options);
    } catch (error) {
      if (!(error instanceof DamagedError) || !(await this.#mend(options.signal))) throw error;
      return await this.#run(args, options);
    }
  }

  /**
   * Lists anew what there is. A lost list is no loss then, and lost data is uploaded again by the
   * next copy that has it.
   */
  async #mend(signal?: AbortSignal): Promise<boolean> {
    if (performance.now() < this.#mendAgainAt) return false;
    this.#mendAgainAt = performance.now() + MEND_EVERY_MS;
    for (let tries = 0; tries < LOCK_TRIES; tries += 1) {
      try {
        await this.#run(['unlock'], { ...(signal && { signal }) });
        await this.#run(['rebuild-index'], { ...(signal && { signal }) });
        return true;
      } catch (error) {
        if (!(error instanceof LockedError)) return false;
        await sleep(LOCK_AGAIN_MS);
      }
    }
    return false;
  }

  async #run(args: readonly string[], options: Omit<RunOptions, 'env'> = {}): Promise<string> {
    return (await this.#execute(args, options)).stdout;
  }

  async #execute(
    args: readonly string[],
    options: Omit<RunOptions, 'env'> = {},
  ): ReturnType<typeof run> {
    const { restic, location } = this.#options;
    // Older versions, such as Debian's 0.14, ignore the variable.
    const { RESTIC_CACERT: ca = '' } = this.#env;
    const argv = argvOf(restic, ca === '' ? args : [`--cacert=${ca}`, ...args]);
    try {
      return await run(argv, { ...options, env: this.#env });
    } catch (error) {
      options.signal?.throwIfAborted();
      throw explained(error, location);
    }
  }
}

/**
 * Makes the repository the first time.
 * @param directory notes there which one is in use
 */
export async function findRepository(
  repository: Repository,
  archive: Archive,
  directory: string,
): Promise<void> {
  const noted = join(directory, NOTED);
  const known = existsSync(noted) ? readFileSync(noted, 'utf8') : undefined;
  // One that was there and is not any more is on a disk that is not mounted, and never made anew.
  if (known === repository.location) return;
  await repository.create();
  // The copies are in the other one. This one may have been in use before, and have its own.
  if (known !== undefined) {
    const { cluster } = archive.catalog;
    const own = (await repository.archived()).find(({ catalog }) => catalog.cluster === cluster);
    archive.setCopies(own?.catalog.copies ?? []);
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
    // A warning between the lines of JSON.
    return {};
  }
}
