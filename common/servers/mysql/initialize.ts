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
import { diskProblem, Problem, saysDiskFull } from '../../errors/problem.ts';
import { seriesOf } from '../../mysql/series.ts';
import { argvOf, run, RunError, type Program } from '../../system/run.ts';
import type { Progress } from '../../terminal/progress.ts';
import { NO_ACCOUNTS } from './accounts.ts';
import { runOnFiles, type MemberDirectory } from './files.ts';
import { LOWER_CASE_ARGUMENT, markLowerCaseNames } from './name-case.ts';

/**
 * An incomplete template data directory is considered abandoned if it has not changed for this
 * long.
 */
const ABANDONED_MS = 600_000;

export interface DataMaking {
  readonly mysqld: Program;
  /** `lower_case_table_names = 1`. Default: MySQL's value for the file system. */
  readonly lowerCaseNames?: boolean | undefined;
  readonly signal?: AbortSignal;
}

export interface Initialization extends DataMaking {
  readonly directory: MemberDirectory;
  /**
   * The directory that caches an empty template data directory for each MySQL version. Copying the
   * template is faster than `mysqld --initialize`.
   */
  readonly cacheDir: string;
}

/**
 * Creates a member's data directory, without accounts or transactions, unless it exists. Incomplete
 * data from an interrupted CLONE is moved aside first.
 * @returns log messages that describe the actions taken
 * @throws Problem if the data belongs to another MySQL series, or cannot be written
 */
export async function initializeMember(member: Initialization): Promise<readonly string[]> {
  const { mysqld, directory } = member;
  const { events } = await runOnFiles(directory, 'upgrade_volume; put_broken_data_aside');
  if (existsSync(directory.data)) {
    await checkVersion(directory, mysqld.version);
    return events;
  }
  const original = await ensureTemplate(member);
  // Copy to a temporary directory and rename it, so that mysqld never starts on a partial copy.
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

/** The path of the empty template data directory that is copied for new members. */
export const emptyDataIn = (cacheDir: string, { mysqld, lowerCaseNames }: DataMaking): string =>
  join(cacheDir, `first-data-${lowerCaseNames === true ? 'lower-case-' : ''}${mysqld.version}`);

/** Like {@link makeData}, but copies the template if `cacheDir` has one. */
export function copyOrMakeData(
  directory: string,
  cacheDir: string,
  making: DataMaking,
): Promise<void> {
  const template = emptyDataIn(cacheDir, making);
  return existsSync(template)
    ? cp(template, directory, { recursive: true, mode: constants.COPYFILE_FICLONE })
    : makeData(directory, making);
}

/**
 * Creates the template data directory unless it exists, which takes a second or two.
 * @returns its path
 */
async function ensureTemplate({
  cacheDir,
  ...making
}: Omit<Initialization, 'directory'>): Promise<string> {
  const place = emptyDataIn(cacheDir, making);
  if (existsSync(place)) return place;
  // Use a unique name: other callers, even in this process, may be creating the template too.
  const partial = `${place}-${randomUUID()}`;
  try {
    await makeData(partial, making);
    renameSync(partial, place);
    removeAbandoned(place);
  } catch (error) {
    // Ignore the error if another process created the template first.
    if (!existsSync(place)) throw error;
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return place;
}

/** Removes partial templates left by processes that were killed while creating them. */
function removeAbandoned(place: string): void {
  const cacheDir = dirname(place);
  const partials = readdirSync(cacheDir).filter((name) => name.startsWith(`${basename(place)}-`));
  for (const path of partials.map((name) => join(cacheDir, name))) {
    const isLeft = Date.now() - statSync(path).mtimeMs > ABANDONED_MS;
    if (isLeft) rmSync(path, { recursive: true, force: true });
  }
}

/**
 * Initializes a data directory without login accounts. {@link accountStatements} adds them later.
 * @throws Problem if the directory cannot be written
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
      // Syncing only once at the end halves the initialization time.
      '--innodb-flush-method=nosync',
    ];
    const options = { env: mysqld.env, ...(signal === undefined ? {} : { signal }) };
    const { stderr } = await run(argvOf(mysqld, args), options);
    if (/\[ERROR\]/.test(stderr)) throw new RunError(`${doing} failed: ${stderr}`, stderr);
    // Remove auto.cnf, so that each copy of this directory generates its own server_uuid.
    rmSync(join(directory, 'auto.cnf'), { force: true });
    if (lowerCaseNames) markLowerCaseNames(directory);
    // Make the directory world-readable, because another OS user may need to copy it. The directory
    // holds no secrets.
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

/** Calls fsync on a directory and everything in it. */
async function syncAll(directory: string): Promise<void> {
  for (const name of ['.', ...(await readdir(directory, { recursive: true }))]) {
    await using file = await open(join(directory, name));
    await file.sync();
  }
}

/**
 * Rejects data from another release series, such as 8.4 instead of 9.7. MySQL would either upgrade
 * the data irreversibly or fail to start.
 * @throws Problem if the series differ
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
 * @throws Problem if a member's data belongs to another MySQL release series, or cannot be written
 */
export async function initializeMembers(
  members: readonly Initialization[],
  progress: Progress,
): Promise<void> {
  const missing = members.filter(({ directory }) => !existsSync(directory.data));
  const names = missing.map(({ directory }) => basename(directory.root)).join(', ');
  if (missing.length > 0) progress.busy('data', `initializing ${names}`);
  for (const member of members) {
    // Create the template (an empty data directory) even if the member already has data. If mysqld
    // later fails to start, holdfast tries mysqld with the template, to find out whether the
    // member's data caused the failure.
    await ensureTemplate(member);
    if (existsSync(member.directory.data))
      await checkVersion(member.directory, member.mysqld.version);
  }
  await Promise.all(missing.map(initializeMember));
  progress.done(
    'data',
    missing.length === 0 ? 'using the existing data directories' : `initialized ${names}`,
  );
}
