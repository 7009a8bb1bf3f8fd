import { accessSync, constants, existsSync, realpathSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { Problem } from '../../errors/problem.ts';
import { CACHE_DIR } from '../../paths.ts';
import type { Program } from '../../system/run.ts';
import { fetchedProduct, type ProgramsByName } from './fetched.ts';
import { askVersion, isNewEnough, MINIMUM, type Product, TITLE } from './version.ts';

export interface MysqlPrograms {
  readonly mysqld: Program;
  readonly mysql: Program;
  readonly mysqlbinlog: Program;
}

interface BackupPrograms {
  readonly mysqld: Program;
  /** The public image of MySQL 8.4 lacks it. */
  readonly mysqlbinlog: Program | undefined;
  readonly restic: Program;
}

/** The required executables of each product. */
export const NAMES = {
  mysql: ['mysqld', 'mysql', 'mysqlbinlog'],
  redis: ['redis-server'],
  nginx: ['nginx'],
  restic: ['restic'],
  wrk: ['wrk'],
  sysbench: ['sysbench'],
  keepalived: ['keepalived'],
  nftables: ['nft'],
  iproute2: ['ip'],
  prometheus: ['prometheus', 'promtool'],
  'mysqld-exporter': ['prometheus-mysqld-exporter'],
  haproxy: ['haproxy'],
  'mysql-router': ['mysqlrouter', 'mysqlrouter_keyring'],
} as const;

/** The programs of a product on PATH or in the cache directory. Nothing is downloaded. */
export const findInstalled = async (
  product: Product,
  { cacheDir, signal }: { readonly cacheDir: string; readonly signal?: AbortSignal },
): Promise<ProgramsByName | undefined> =>
  (await programsOnPath(product, NAMES[product], signal)) ??
  fetchedProduct(cacheDir, product, NAMES[product]);

/**
 * The environment variable in which the supervisor tells its child processes where the programs of
 * an upgraded MySQL version are. Those programs might not be on PATH.
 */
export const MYSQL_PROGRAMS = 'MYSQL_PROGRAMS';

/** Finds the MySQL programs that the container image or the supervisor provides. */
export async function providedMysql(): Promise<ProgramsByName | undefined> {
  const chosen = process.env[MYSQL_PROGRAMS];
  if (chosen !== undefined) return JSON.parse(chosen) as ProgramsByName;
  return (
    (await findInstalled('mysql', { cacheDir: CACHE_DIR })) ??
    (await programsOnPath('mysql', ['mysqld']))
  );
}

/**
 * Finds the programs for backup and restore, which the container image or the supervisor has
 * installed.
 * @throws Problem if a program is missing; the message names the program
 */
export async function backupPrograms(): Promise<BackupPrograms> {
  const mysql = await providedMysql();
  const restic = await findInstalled('restic', { cacheDir: CACHE_DIR });
  return {
    mysqld: mysql?.['mysqld'] ?? missingForBackups('mysql'),
    mysqlbinlog: mysql?.['mysqlbinlog'],
    restic: restic?.['restic'] ?? missingForBackups('restic'),
  };
}

function missingForBackups(product: Product): never {
  throw new Problem(
    `Backups require ${TITLE[product]} ${MINIMUM[product].join('.')} or later. Install ` +
      `it and add this program to PATH: ${NAMES[product][0]}.`,
    { code: 'PROGRAM_MISSING' },
  );
}

/** Directories with servers that are often missing on the PATH of an ordinary user. */
const SERVER_DIRECTORIES = ['/usr/local/sbin', '/usr/sbin', '/sbin'];

/** The AppArmor profile of a packaged mysqld, which confines its data to /var/lib/mysql. */
const MYSQLD_PROFILE = '/etc/apparmor.d/usr.sbin.mysqld';

/**
 * Finds a product's programs on PATH.
 * @returns undefined if any is missing, too old, confined by AppArmor, or from another product
 */
export const programsOnPath = (
  product: Product,
  names: readonly string[],
  signal?: AbortSignal,
): Promise<ProgramsByName | undefined> =>
  programsIn(
    [...(process.env['PATH'] ?? '').split(delimiter), ...SERVER_DIRECTORIES],
    product,
    names,
    signal,
  );

/** Like {@link programsOnPath}, but searches the given directories. */
export async function programsIn(
  directories: readonly string[],
  product: Product,
  names: readonly string[],
  signal?: AbortSignal,
): Promise<ProgramsByName | undefined> {
  const found: Record<string, Program> = {};
  for (const name of names) {
    const file = findIn(directories, name);
    if (file === undefined || isConfined(file)) return undefined;
    // Resolve symbolic links for mysqld, because it derives its basedir from the path that it is
    // started with.
    const path = name === 'mysqld' ? realpathSync(file) : file;
    const program: Program = { version: '', command: [path], extraArgs: [], env: {} };
    const version = await askVersion(product, program, signal);
    if (version === undefined || !isNewEnough(product, version)) return undefined;
    found[name] = { ...program, version };
  }
  return found;
}

/** Whether a command can be started by its name alone. */
export const isOnPath = (name: string): boolean =>
  findIn((process.env['PATH'] ?? '').split(delimiter), name) !== undefined;

function findIn(directories: readonly string[], name: string): string | undefined {
  const files = directories
    .filter((directory) => directory.startsWith('/'))
    .map((directory) => join(directory, name));
  return files.find((file) => {
    try {
      accessSync(file, constants.X_OK);
      return statSync(file).isFile();
    } catch {
      return false;
    }
  });
}

/** Whether AppArmor confines this executable. The profile applies only to /usr/sbin/mysqld. */
const isConfined = (file: string): boolean =>
  realpathSync(file) === '/usr/sbin/mysqld' &&
  existsSync(MYSQLD_PROFILE) &&
  existsSync('/sys/kernel/security/apparmor');
