import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { diskProblem, Problem, saysDiskFull } from '../../../common/errors/problem.ts';
import {
  CONDA_FORGE,
  DESCRIPTION,
  fetchedProduct,
  fetchedProgram,
  type Description,
  type ProgramsByName,
} from '../../../common/servers/programs/fetched.ts';
import { isOnPath } from '../../../common/servers/programs/installed.ts';
import { askVersion, TITLE, type Product } from '../../../common/servers/programs/version.ts';
import { run, RunError } from '../../../common/system/run.ts';
import { chooseSource, type AptChoice, type Suite } from './apt-suite.ts';
import {
  Apt,
  hasApt,
  newestSources,
  newestSuite,
  ownSources,
  parseDeb822,
  parseOneLine,
  parseRelease,
  type Source,
} from './apt.ts';
import { Channel } from './conda/channel.ts';
import { pinOf, type Pin } from './conda/pin.ts';

/** The progress of a download, for display. */
export interface FetchProgress {
  readonly text: string;
  /** The byte counts are set once a download has begun. */
  readonly doneBytes?: number;
  readonly totalBytes?: number;
}

export interface FetchOptions {
  /** The directory for all downloaded files. It is created if missing. */
  readonly cacheDir: string;
  readonly report: (progress: FetchProgress) => void;
  readonly signal?: AbortSignal;
  /** The MySQL version of existing data, which a download of MySQL must be able to run. */
  readonly dataVersion?: string | undefined;
}

/**
 * Selects the dependencies to download: only the programs, their data files and their libraries.
 */
const WANTED =
  /^(mysql|redis|nginx|restic|wrk|sysbench|keepalived|nftables|iproute2|prom|haproxy|lib)/;
const UNWANTED = /^lib(perl|pam|semanage|sepol|audit|debconf|db5|js-)|-perl$/;

/** Whether a product can be downloaded on this machine. */
export const canFetch = (product: Product): boolean =>
  isOnPath('flock') && (hasApt() || pinOf(product) !== undefined);

type Wanted = Readonly<Partial<Record<Product, readonly string[]>>>;
type Fetched = ReadonlyMap<Product, ProgramsByName>;

/**
 * Downloads products, such as MySQL or nginx, from the machine's apt mirrors or else from
 * conda-forge, and unpacks them, without root. A product is moved into place only after its
 * programs have run successfully, so an interruption never leaves a partial installation.
 * @param wanted the names of the required programs, by product
 * @throws Problem
 */
export async function fetchProducts(wanted: Wanted, options: FetchOptions): Promise<Fetched> {
  const directory = join(options.cacheDir, 'programs');
  try {
    mkdirSync(directory, { recursive: true });
    return await withLock(directory, options, () => fetchAll(directory, wanted, options));
  } catch (cause) {
    options.signal?.throwIfAborted();
    if (!(cause instanceof RunError) || !saysDiskFull(cause.output)) {
      throw diskProblem(cause, 'Downloading programs', directory);
    }
    const text =
      `Downloading programs into ${directory} failed: the disk is full. Free at least 1 GB ` +
      'and retry.';
    throw new Problem(text, { code: 'DISK_FULL', cause });
  }
}

/**
 * Runs an action under an exclusive lock on the directory. A `flock` child process holds the lock.
 * The child exits when its parent does, so the lock is released even if the parent is killed.
 */
async function withLock<T>(
  directory: string,
  { report, signal }: FetchOptions,
  action: () => Promise<T>,
): Promise<T> {
  const file = join(directory, 'lock');
  const holder = spawn('flock', ['--exclusive', file, '-c', 'echo held; exec cat'], {
    stdio: 'pipe',
  });
  let errorOutput = '';
  holder.stderr.on('data', (text: Buffer) => (errorOutput += text.toString()));
  const closed = once(holder, 'close');
  const text = `waiting for another process to finish downloading into ${directory}`;
  const timer = setTimeout(() => report({ text }), 500);
  const giveUp = (): unknown => holder.kill();
  try {
    signal?.addEventListener('abort', giveUp);
    const held = once(holder.stdout, 'data').then(() => true);
    const isHeld = await Promise.race([held, closed.then(() => false)]);
    signal?.removeEventListener('abort', giveUp);
    signal?.throwIfAborted();
    if (!isHeld) throw new Error(`Locking ${file} failed: ${errorOutput.trim()}`);
    clearTimeout(timer);
    return await action();
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', giveUp);
    holder.stdin.on('error', () => undefined).end();
    await closed.catch(() => undefined);
  }
}

const PARTIAL = 'partial-';

async function fetchAll(
  directory: string,
  wanted: Wanted,
  options: FetchOptions,
): Promise<Fetched> {
  const remove = (path: string): void =>
    rmSync(path, { recursive: true, force: true, maxRetries: 3 });
  // Removes unfinished downloads. This process holds the lock, so they can only be from a process
  // that was killed.
  const left = readdirSync(directory).filter((name) => name.startsWith(PARTIAL));
  for (const name of left) remove(join(directory, name));
  const partial = mkdtempSync(join(directory, PARTIAL));
  const reports = together(options.report);
  try {
    const suites = hasApt() ? await findSuites(partial, options) : [];
    const channel = new Channel(options.signal);
    const all = Object.entries(wanted) as [Product, readonly string[]][];
    // Fetch the products (such as MySQL and nginx) in parallel, to use several CPU cores. Each
    // fetch spends half of its time on single-threaded work: reading package lists and unpacking.
    const fetching = all.map(async ([product, names]) => {
      const known = fetchedProduct(options.cacheDir, product, names);
      const place = { root: join(directory, product), partial: join(partial, product) };
      const report = reports(product);
      const missing = { product, names, suites: suitesFor(product, suites), channel, place };
      const programs = known ?? (await fetchPreferred(missing, { ...options, report }));
      report({ text: '' });
      return [product, programs] as const;
    });
    // Waits for all downloads even if one fails, so that none is still writing when the directory
    // is removed.
    await Promise.allSettled(fetching);
    return new Map(await Promise.all(fetching));
  } finally {
    remove(partial);
  }
}

/** Combines the progress of several products into one report. */
function together(report: FetchOptions['report']): (product: Product) => FetchOptions['report'] {
  const all = new Map<Product, FetchProgress>();
  const sum = (key: 'doneBytes' | 'totalBytes'): number =>
    [...all.values()].reduce((total, one) => total + (one[key] ?? 0), 0);
  return (product) => (progress) => {
    all.set(product, { ...all.get(product), ...progress });
    const text = [...all.values()]
      .map((one) => one.text)
      .filter((one) => one !== '')
      .join(', ');
    if (text !== '') report({ text, doneBytes: sum('doneBytes'), totalBytes: sum('totalBytes') });
  };
}

interface Missing {
  readonly product: Product;
  readonly names: readonly string[];
  readonly suites: readonly Suite[];
  readonly channel: Channel;
  readonly place: { readonly root: string; readonly partial: string };
}

/** Prefers the pinned restic, which has the version of the image that Kubernetes runs. */
async function fetchPreferred(missing: Missing, options: FetchOptions): Promise<ProgramsByName> {
  if (missing.product !== 'restic') return await fetchOne(missing, options);
  return await fetchOne({ ...missing, suites: [] }, options).catch((error: unknown) => {
    if (!(error instanceof Problem) || missing.suites.length === 0) throw error;
    rmSync(missing.place.partial, { recursive: true, force: true });
    return fetchOne(missing, options);
  });
}

async function fetchOne(missing: Missing, options: FetchOptions): Promise<ProgramsByName> {
  const { product, names, suites, place } = missing;
  const source = await chooseSource(product, suites, {
    signal: options.signal,
    mysqlSeries: process.env['HOLDFAST_MYSQL_SERIES'],
    dataVersion: options.dataVersion,
    pin: pinOf(product),
  });
  const root = join(place.partial, 'root');
  mkdirSync(root, { recursive: true });
  const description = await ('apt' in source
    ? unpackFromApt(source, missing, root, options)
    : unpackPinned(source, missing, root, options));
  await checkPrograms(root, missing, description);
  writeFileSync(
    join(root, DESCRIPTION),
    `${JSON.stringify({ product, ...description }, undefined, 2)}\n`,
  );
  rmSync(place.root, { recursive: true, force: true });
  renameSync(root, place.root);
  const programs = fetchedProduct(options.cacheDir, product, names);
  if (programs !== undefined) return programs;
  throw new Error(
    `${place.root} was deleted right after it was unpacked. Check whether another process ` +
      'is clearing the cache directory.',
  );
}

/** Reports the start of a download, and returns the function that reports its progress. */
function startProgress(
  what: string,
  packages: readonly { readonly bytes: number }[],
  report: FetchOptions['report'],
): (doneBytes: number) => void {
  const totalBytes = packages.reduce((sum, { bytes }) => sum + bytes, 0);
  const reportBytes = (doneBytes: number): void =>
    report({ text: `downloading ${what}`, doneBytes, totalBytes });
  reportBytes(0);
  return reportBytes;
}

async function unpackPinned(
  pin: Pin,
  { product, channel }: Missing,
  root: string,
  { report }: FetchOptions,
): Promise<Description> {
  const what = `${TITLE[product]} ${pin.version}`;
  await channel.install(what, pin, root, startProgress(what, pin.packages, report));
  return { suite: CONDA_FORGE, ...pin };
}

async function unpackFromApt(
  { apt, roots, version, suite }: AptChoice,
  { product, place }: Missing,
  root: string,
  { report, signal }: FetchOptions,
): Promise<Description> {
  const needed = await apt.closure(roots);
  const packages = needed.filter(({ name }) => WANTED.test(name) && !UNWANTED.test(name));
  const what = `${TITLE[product]} ${version}`;
  const reportBytes = startProgress(what, packages, report);
  const files = await apt.download(packages, join(place.partial, 'packages'), reportBytes);
  report({ text: `unpacking ${what}` });
  const unpacking = files.map((file) =>
    run(['dpkg', '-x', file, root], signal === undefined ? {} : { signal }),
  );
  // Waits for all dpkg processes even if one fails, so that none is still writing when the
  // directory is removed.
  await Promise.allSettled(unpacking);
  await Promise.all(unpacking);
  return { version, suite, packages };
}

/** @throws Problem when a program is missing or does not run */
async function checkPrograms(
  root: string,
  { product, names }: Missing,
  description: Description,
): Promise<void> {
  const { version } = description;
  const remedy = `Install ${TITLE[product]} manually and add it to PATH`;
  for (const name of names) {
    const program = fetchedProgram(root, name, description);
    if (program === undefined) {
      throw new Problem(
        `The downloaded packages of ${TITLE[product]} ${version} do not contain ${name}. ` +
          `${remedy}.`,
        { code: 'DOWNLOAD_FAILED' },
      );
    }
    if ((await askVersion(product, program)) === undefined) {
      throw new Problem(
        `${name} ${version} was downloaded but does not run on this machine. ${remedy}.`,
        { code: 'PROGRAM_MISSING' },
      );
    }
  }
}

/**
 * The apt suites to download from: the machine's own release, then Debian `unstable` or Ubuntu
 * `devel` on the same mirrors.
 */
async function findSuites(partial: string, options: FetchOptions): Promise<readonly Suite[]> {
  const release = parseRelease(readFileSync('/etc/os-release', 'utf8'));
  const sources = machineSources();
  const architecture = (await run(['dpkg', '--print-architecture'])).stdout.trim();
  const newest = newestSources(release, sources);
  const suites = [
    { suite: release.codename, from: ownSources(release, sources) },
    ...newest.map((source) => ({ suite: newestSuite(release), from: [source] })),
  ].filter(({ from }) => from.length > 0);
  return suites.map(({ suite, from }, index) => {
    const title = `${release.id} ${suite}`;
    let reading: Promise<Apt> | undefined;
    const read = async (): Promise<Apt> => {
      options.report({ text: `reading the package lists of ${title}` });
      const apt = new Apt(join(partial, `apt-${index}`), from, options.signal);
      await apt.update(architecture);
      return apt;
    };
    return { title, read: () => (reading ??= read()) };
  });
}

function machineSources(): readonly Source[] {
  const directory = '/etc/apt/sources.list.d';
  const names = existsSync(directory) ? readdirSync(directory) : [];
  const files = [...names.map((name) => join(directory, name)), '/etc/apt/sources.list'];
  return files.flatMap((file) => {
    if (file.endsWith('.sources')) return parseDeb822(readFileSync(file, 'utf8'));
    if (!file.endsWith('.list') || !existsSync(file)) return [];
    return parseOneLine(readFileSync(file, 'utf8'));
  });
}

/**
 * The order in which to try the apt suites. For MySQL the development suite comes first, because
 * nearly all stable distributions ship too old a version.
 */
const suitesFor = (product: Product, suites: readonly Suite[]): readonly Suite[] =>
  product.startsWith('mysql') ? suites.toReversed() : suites;
