import { randomUUID } from 'node:crypto';
import {
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { cp, open, readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { diskProblem, Problem, saysDiskFull } from '../../common/errors/problem.ts';
import { seriesOf } from '../../common/mysql/series.ts';
import { argvOf, run, RunError, type Program } from '../../common/system/run.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import { NO_ACCOUNTS } from './accounts.ts';
import { runOnFiles, type MemberDirectory } from './files.ts';
import { LOWER_CASE_ARGUMENT, markLowerCaseNames } from './name-case.ts';

/** Nobody works on a directory any more that has not changed for so long, ms. */
const LEFT_MS = 600_000;

export interface DataMaking {
  readonly mysqld: Program;
  /** `lower_case_table_names = 1`. Default: MySQL's value for the file system. */
  readonly lowerCaseNames?: boolean | undefined;
  readonly signal?: AbortSignal;
}

export interface Initialization extends DataMaking {
  readonly directory: MemberDirectory;
  /**
   * A directory that keeps an empty data directory for each version of MySQL. New members get a copy,
   * which is faster than `mysqld --initialize`.
   */
  readonly cacheDir: string;
}

/**
 * Gives a member a data directory without accounts and transactions, unless it has one. Data that an
 * interrupted CLONE left is put aside first.
 * @returns what was done, for people
 * @throws Problem when the data is of another MySQL series, or cannot be written
 */
export async function initializeMember(member: Initialization): Promise<readonly string[]> {
  const { mysqld, directory } = member;
  const { events } = await runOnFiles(directory, 'put_broken_data_aside');
  if (existsSync(directory.data)) {
    await checkVersion(directory, mysqld.version);
    return events;
  }
  const original = await firstData(member);
  // Made beside its place and renamed, so that half of it is never started.
  const partial = join(directory.root, 'partial');
  try {
    mkdirSync(directory.root, { recursive: true, mode: 0o700 });
    rmSync(partial, { recursive: true, force: true });
    await cp(original, partial, { recursive: true, mode: constants.COPYFILE_FICLONE });
    await syncAll(partial);
    renameSync(partial, directory.data);
  } catch (error) {
    throw diskProblem(error, 'Creating the data directory of a MySQL member', directory.root);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return [...events, 'had no data; initialized an empty data directory'];
}

/** Path of the empty data directory that new members get a copy of. */
export const emptyDataIn = (cacheDir: string, { mysqld, lowerCaseNames }: DataMaking): string =>
  join(cacheDir, `first-data-${lowerCaseNames === true ? 'lower-case-' : ''}${mysqld.version}`);

/**
 * Makes the empty data directory that new members get a copy of, unless it is there. That takes a
 * second or two.
 * @returns its path
 */
async function firstData({ cacheDir, ...making }: Omit<Initialization, 'directory'>): Promise<string> {
  const place = emptyDataIn(cacheDir, making);
  if (existsSync(place)) return place;
  // Others may make the same now, also in this process.
  const partial = `${place}-${randomUUID()}`;
  try {
    await makeData(partial, making);
    renameSync(partial, place);
    removeLeft(place);
  } catch (error) {
    // Another process may have been faster.
    if (!existsSync(place)) throw error;
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return place;
}

/** Removes what processes left that were killed while they made the first data. */
function removeLeft(place: string): void {
  const cacheDir = dirname(place);
  const partials = readdirSync(cacheDir).filter((name) => name.startsWith(`${basename(place)}-`));
  for (const path of partials.map((name) => join(cacheDir, name))) {
    const isLeft = Date.now() - statSync(path).mtimeMs > LEFT_MS;
    if (isLeft) rmSync(path, { recursive: true, force: true });
  }
}

/**
 * Makes a data directory in which nobody can log in yet: see {@link accountStatements}.
 * @throws Problem when it cannot be written
 */
export async function makeData(
  directory: string,
  { mysqld, lowerCaseNames = false, signal }: DataMaking,
): Promise<void> {
  const statements = `${directory}.sql`;
  const doing = 'Initializing a MySQL data directory';
  try {
    mkdirSync(dirname(directory), { recursive: true });
    rmSync(directory, { recursive: true, force: true });
    writeFileSync(statements, NO_ACCOUNTS);
    const args = [
      '--no-defaults',
      ...(process.getuid?.() === 0 ? ['--user=root'] : []),
      '--initialize-insecure',
      ...(lowerCaseNames ? [LOWER_CASE_ARGUMENT] : []),
      `--datadir=${directory}`,
      `--init-file=${statements}`,
      '--auto-generate-certs=OFF',
      '--mysqlx=OFF',
      '--secure-file-priv=NULL',
      '--innodb-redo-log-capacity=8M',
      '--innodb-use-native-aio=OFF',
      // Written to the disk once, at the end: that takes half the time.
      '--innodb-flush-method=nosync',
    ];
    const options = { env: mysqld.env, ...(signal === undefined ? {} : { signal }) };
    const { stderr } = await run(argvOf(mysqld, args), options);
    if (/\[ERROR\]/.test(stderr)) throw new RunError(`${doing} failed: ${stderr}`, stderr);
    // It has the server_uuid. Each copy gets one of its own.
    rmSync(join(directory, 'auto.cnf'), { force: true });
    if (lowerCaseNames) markLowerCaseNames(directory);
    // It holds no secret, and another user may need a copy.
    await run(['chmod', '-R', 'a+rX', directory]);
    await syncAll(directory);
  } catch (cause) {
    if (!(cause instanceof RunError)) throw diskProblem(cause, doing, dirname(directory));
    if (!saysDiskFull(cause.output)) {
      const reason = /^(?:.*mysqld: |.*\[ERROR\] )(.*)/m.exec(cause.output)?.[1] ?? cause.message;
      const remedy = `Check that ${dirname(directory)} and ${tmpdir()} are writable.`;
      throw new Problem(`${doing} failed: ${reason}\n${remedy}`, { code: 'START_FAILED', cause });
    }
    const text = `${doing} failed: the disk of ${dirname(directory)} is full. Free at least 1 GB and retry.`;
    throw new Problem(text, { code: 'DISK_FULL', cause });
  } finally {
    rmSync(statements, { force: true });
  }
}

/** Writes everything below a directory to the disk. */
async function syncAll(directory: string): Promise<void> {
  for (const name of ['.', ...(await readdir(directory, { recursive: true }))]) {
    await using file = await open(join(directory, name));
    await file.sync();
  }
}

/**
 * Refuses data of another release series, such as 8.4 instead of 9.7: MySQL would upgrade it with
 * no way back, or not start.
 * @throws Problem
 */
export async function checkVersion(directory: MemberDirectory, version: string): Promise<void> {
  const {
    lines: [found],
  } = await runOnFiles(directory, 'incompatible_version "$VERSION"', { env: { VERSION: version } });
  if (found === undefined) return;
  throw new Problem(
    `${directory.data} holds data of MySQL ${found}, but the installed MySQL is ${version}. ` +
      `Put MySQL ${seriesOf(found)} on PATH, choose another directory with --data, or delete ` +
      'the data with npx holdfast reset. Only npx holdfast upgrade-mysql changes the series.',
    { code: 'UNSUPPORTED_VERSION' },
  );
}

/**
 * Gives an empty data directory to each member that has none.
 * @throws Problem as {@link initializeMember}
 */
export async function initializeMembers(
  members: readonly Initialization[],
  progress: Progress,
): Promise<void> {
  const missing = members.filter(({ directory }) => !existsSync(directory.data));
  const names = missing.map(({ directory }) => basename(directory.root)).join(', ');
  if (missing.length > 0) progress.busy('data', `initializing ${names}`);
  for (const member of members) {
    // Also needed to tell whether a member fails because of its data.
    await firstData(member);
    if (existsSync(member.directory.data))
      await checkVersion(member.directory, member.mysqld.version);
  }
  await Promise.all(missing.map(initializeMember));
  progress.done(
    'data',
    missing.length === 0 ? 'using the existing data directories' : `initialized ${names}`,
  );
}
