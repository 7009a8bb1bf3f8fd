import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { FIRST_SITE, type Site } from '../../../common/mysql/sites.ts';
import { USERS } from '../../../common/names.ts';
import { newSecret, SECRET_KEYS } from '../../../common/security/secrets.ts';
import type { Passwords } from '../../../common/servers/mysql/accounts.ts';
import type { RedisPasswords } from '../../../common/servers/redis/settings.ts';
import { freeBytes, LEAST_FREE_BYTES } from '../../../common/system/directories.ts';
import { writeJson } from '../../../common/system/write-json.ts';
import { ADDED_LATER } from '../../../common/upgrades/secrets.ts';
import type { Secrets as Stored } from '../../maintenance/installation.ts';
import { pathsIn } from './layout.ts';

/**
 * The version of the data directory's layout, as recorded in `holdfast.json`. No other version is
 * supported.
 */
const FORMAT = 1;

/** An ext4 mount point has this directory even when it is empty. */
export const LOST_AND_FOUND = 'lost+found';

const RESET_HINT = 'or delete the data with npx holdfast reset';

/**
 * Checks the data directory's format version.
 * @throws Problem if the version in `holdfast.json` is missing or unsupported
 */
function checkFormat(path: string): void {
  const text = readFileSync(path, 'utf8');
  if (new RegExp(`"format": ?${FORMAT}\\b`).test(text)) return;
  throw new Problem(
    `${path} does not declare "format": ${FORMAT}, the data format of this holdfast ` +
      'version. Use the version that created it, choose another directory with --data, ' +
      `${RESET_HINT}.`,
    { code: 'UNSUPPORTED_VERSION' },
  );
}

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;

/**
 * Refuses a disk with too little space.
 * @param freeBytes the space available to this user
 * @throws Problem
 */
export function checkSpace(dataDir: string, freeBytes: number, leastBytes: number): void {
  if (freeBytes >= leastBytes) return;
  throw new Problem(
    `Not enough disk space for ${dataDir}: ${megabytes(freeBytes)} free, ` +
      `${megabytes(leastBytes)} required. Free disk space, or choose a directory on ` +
      'another disk with --data.',
    { code: 'DISK_FULL' },
  );
}

/** Longest path of a Unix socket in bytes: 107 on Linux, 103 on macOS. */
const LONGEST_SOCKET_PATH = 103;

/**
 * Checks that mysqld's Unix socket paths inside the data directory fit the system's length limit.
 * @param deepest the directory of the last shard, which has the longest path
 * @throws Problem if the path is too long
 */
export function checkPath(dataDir: string, deepest: string = dataDir): void {
  const below = `${deepest.slice(dataDir.length)}/mysql-0/mysqld.sock.lock`;
  const most = LONGEST_SOCKET_PATH - Buffer.byteLength(below);
  if (Buffer.byteLength(dataDir) <= most) return;
  throw new Problem(
    `The path ${dataDir} is too long for the Unix sockets in it. Use --data to choose a ` +
      `path of at most ${most} bytes.`,
    { code: 'INVALID_DATA_DIRECTORY' },
  );
}

/** Whether holdfast created this directory. Other directories must never be deleted. */
export const isDataDirectory = (dataDir: string): boolean =>
  existsSync(pathsIn(dataDir).description);

/**
 * Validates an existing directory without changing it.
 * @throws Problem if it has unrelated files, another format, or no passwords
 */
export function checkContents(dataDir: string): void {
  const paths = pathsIn(dataDir);
  if (isDataDirectory(dataDir)) {
    checkFormat(paths.description);
    readSecrets(paths.secrets);
  } else if (
    readdirSync(dataDir).some((name) => !name.startsWith('secrets.json') && name !== LOST_AND_FOUND)
  ) {
    throw new Problem(
      `${dataDir} is not empty and is not a holdfast data directory. Choose another ` +
        'directory with --data.',
      { code: 'INVALID_DATA_DIRECTORY' },
    );
  }
}

/**
 * Opens a data directory. The first start creates the directory and generates the passwords.
 * @param dataDir absolute path
 * @throws Problem if the directory has an unsupported format or unrelated files, or if permissions
 * or disk space are insufficient
 */
export function openDataDirectory(dataDir: string): void {
  const paths = pathsIn(dataDir);
  const isFirst = !isDataDirectory(dataDir);
  checkPath(dataDir);
  try {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    checkContents(dataDir);
    checkSpace(dataDir, freeBytes(dataDir), LEAST_FREE_BYTES[isFirst ? 'first' : 'later']);
    addSecrets(paths.secrets, isFirst ? SECRET_KEYS : ADDED_LATER);
    // Write holdfast.json after the passwords, so that a directory with holdfast.json always has
    // passwords.
    if (isFirst) describe(dataDir);
    mkdirSync(paths.logs, { recursive: true, mode: 0o700 });
  } catch (error) {
    throw diskProblem(error, 'Opening the data directory', dataDir);
  }
}

/** Marks the directory as holdfast's. It must have its passwords already. */
export function describe(dataDir: string): void {
  const { description, secrets } = pathsIn(dataDir);
  const createdAt = new Date().toISOString();
  writeJson(description, { format: FORMAT, createdAt }, `${secrets}.description`);
}

export function readSite(dataDir: string): Site {
  const { site: path } = pathsIn(dataDir);
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Site) : { id: FIRST_SITE };
}

/** Whether the installation is one of two sites. */
export const hasOtherSite = (dataDir: string): boolean => readSite(dataDir).peer !== undefined;

/** Every secret of a stack. */
export interface Secrets {
  readonly mysql: Passwords;
  readonly redis: RedisPasswords;
  /** The key that signs the API's read-your-writes cookie. */
  readonly cookie: string;
}

/** Reads `secrets.json` without validating it. */
export const storedSecrets = (path: string): Stored =>
  JSON.parse(readFileSync(path, 'utf8')) as Stored;

/**
 * Generates those of the named secrets that are missing. Existing ones are kept, because the
 * servers were initialized with them.
 */
function addSecrets(path: string, names: readonly string[]): void {
  const secrets = existsSync(path) ? storedSecrets(path) : {};
  const missing = names.filter((name) => secrets[name] === undefined);
  if (missing.length === 0) return;
  const added = Object.fromEntries(missing.map((name) => [name, newSecret()]));
  writeJson(path, { ...secrets, ...added });
}

/**
 * Reads `secrets.json`.
 * @throws Problem when it is missing or incomplete
 */
export function readSecrets(path: string): Secrets {
  let found: Partial<Record<string, string>> | null;
  try {
    found = JSON.parse(readFileSync(path, 'utf8')) as typeof found;
  } catch (cause) {
    throw new Problem(
      `Cannot read ${path}, which contains the passwords of this installation. Restore ` +
        `the file, ${RESET_HINT}.`,
      { code: 'INVALID_DATA_DIRECTORY', cause },
    );
  }
  const take = (name: string): string => {
    const secret = found?.[name];
    if (typeof secret === 'string' && secret !== '') return secret;
    throw new Problem(
      `${path} has no password for ${name}. Restore the complete file, ${RESET_HINT}.`,
      { code: 'INVALID_DATA_DIRECTORY' },
    );
  };
  const mysql: Passwords = {
    operator: take(USERS.operator),
    replication: take(USERS.replication),
    service: take(USERS.service),
    migration: take(USERS.migration),
    supervisor: take(USERS.supervisor),
    root: take('root'),
  };
  // `redis_service` can be missing until the next start: see ADDED_LATER.
  const redis = { password: take('redis'), servicePassword: found?.['redis_service'] ?? '' };
  return { mysql, redis, cookie: take('cookie') };
}

/**
 * Returns the backup repository's password from `secrets.json`, and generates one if there is none.
 * @param given replaces the stored password. The old one stays in the file under another key,
 * because older backups may need it.
 * @throws Problem when the secrets cannot be read or written
 */
export function backupPassword(
  path: string,
  given?: string,
): { readonly password: string; readonly isNew: boolean } {
  readSecrets(path);
  const secrets = storedSecrets(path);
  const old = secrets['backup'];
  const known = given ?? old;
  const password = known ?? newSecret();
  if (password !== old) {
    const kept = old === undefined ? {} : { [`backup until ${new Date().toISOString()}`]: old };
    try {
      writeJson(path, { ...secrets, ...kept, backup: password });
    } catch (error) {
      throw diskProblem(error, 'Saving the backup password', path);
    }
  }
  return { password, isNew: known === undefined };
}
