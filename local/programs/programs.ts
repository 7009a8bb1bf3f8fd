import { accessSync, constants, existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { canFetch, fetchProducts } from './fetch.ts';
import type { FetchOptions } from './fetch.ts';
import { fetchedProduct } from './fetched.ts';
import type { ProgramsByName } from './fetched.ts';
import { Problem } from './problem.ts';
import type { Program } from './run.ts';
import { askVersion, isNewEnough, MINIMUM, TITLE } from './version.ts';
import type { Product } from './version.ts';

export type { FetchProgress } from './fetch.ts';

/** MySQL's server, client, and reader of binlogs. */
export interface MysqlPrograms {
  readonly mysqld: Program;
  readonly mysql: Program;
  readonly mysqlbinlog: Program;
}

/** The programs that the stack starts, beside Node. */
export interface Programs extends MysqlPrograms {
  /** With `--sentinel` it is a Sentinel. */
  readonly redisServer: Program;
  readonly nginx: Program;
}

const NAMES = {
  mysql: ['mysqld', 'mysql', 'mysqlbinlog'], redis: ['redis-server'], nginx: ['nginx'],
  restic: ['restic'], wrk: ['wrk'], sysbench: ['sysbench'],
} as const;

/**
 * Finds the programs of the stack: on PATH, or fetched earlier, or fetched now.
 * @throws Problem that says what to install, when something is missing and cannot be fetched
 */
export async function findPrograms(options: FetchOptions): Promise<Programs> {
  const take = await findAll(['mysql', 'redis', 'nginx'], options);
  return {
    ...mysqlFrom(take), redisServer: take('redis', 'redis-server'), nginx: take('nginx', 'nginx'),
  };
}

/** Finds MySQL's programs alone, in the same way. */
export const findMysql = async (options: FetchOptions): Promise<MysqlPrograms> =>
  mysqlFrom(await findAll(['mysql'], options));

type Take = (product: Product, name: string) => Program;

const mysqlFrom = (take: Take): MysqlPrograms => ({
  mysqld: take('mysql', 'mysqld'), mysql: take('mysql', 'mysql'),
  mysqlbinlog: take('mysql', 'mysqlbinlog'),
});

async function findAll(products: readonly Product[], options: FetchOptions): Promise<Take> {
  const found = new Map<Product, ProgramsByName>();
  const missing: Partial<Record<Product, readonly string[]>> = {};
  for (const product of products) {
    const programs = await findHere(product, options);
    if (programs === undefined) missing[product] = NAMES[product];
    else found.set(product, programs);
  }
  const wanted = Object.keys(missing) as Product[];
  if (wanted.length > 0) {
    if (!canFetch()) throw new Problem(howToInstall(wanted));
    for (const [product, programs] of await fetchProducts(missing, options))
      found.set(product, programs);
  }
  return (product, name) => {
    const program = found.get(product)?.[name];
    if (program === undefined) throw new Error(`${name} was not looked for: add it to NAMES`);
    return program;
  };
}

/**
 * Finds restic in the same way.
 * @throws Problem that says how to install it
 */
export const findRestic = async (options: FetchOptions): Promise<Program> =>
  (await findAll(['restic'], options))('restic', 'restic');

/**
 * Finds sysbench in the same way.
 * @throws Problem that says how to install it
 */
export const findSysbench = async (options: FetchOptions): Promise<Program> =>
  (await findAll(['sysbench'], options))('sysbench', 'sysbench');

/**
 * Finds wrk in the same way.
 * @returns undefined when it is missing and cannot be fetched
 */
export async function findWrk(options: FetchOptions): Promise<Program | undefined> {
  const found = await findHere('wrk', options);
  if (found !== undefined || !canFetch()) return found?.['wrk'];
  try {
    return (await fetchProducts({ wrk: NAMES.wrk }, options)).get('wrk')?.['wrk'];
  } catch (error) {
    options.signal?.throwIfAborted();
    if (error instanceof Problem) return undefined;
    throw error;
  }
}

async function findHere(
  product: Product, { cacheDir, signal }: FetchOptions,
): Promise<ProgramsByName | undefined> {
  const names = NAMES[product];
  return (
    (await programsOnPath(product, names, signal)) ?? fetchedProduct(cacheDir, product, names)
  );
}

/** Folders with servers that are often missing on the PATH of an ordinary user. */
const SERVER_FOLDERS = ['/usr/local/sbin', '/usr/sbin'];

/** AppArmor's rules for a packaged mysqld: with them it can only open /var/lib/mysql. */
const MYSQLD_PROFILE = '/etc/apparmor.d/usr.sbin.mysqld';

/**
 * The programs of a product on PATH.
 * @returns undefined when one of them is missing, too old, confined or another product's
 */
export async function programsOnPath(
  product: Product, names: readonly string[], signal?: AbortSignal,
): Promise<ProgramsByName | undefined> {
  const found: Record<string, Program> = {};
  for (const name of names) {
    const file = onPath(name);
    if (file === undefined || isConfined(name)) return undefined;
    const program: Program = { version: '', command: [file], extraArgs: [], env: {} };
    const version = await askVersion(product, program, signal);
    if (version === undefined || !isNewEnough(product, version)) return undefined;
    found[name] = { ...program, version };
  }
  return found;
}

function onPath(name: string): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), ...SERVER_FOLDERS];
  const files = folders
    .filter((folder) => folder.startsWith('/'))
    .map((folder) => join(folder, name));
  return files.find((file) => {
    try {
      accessSync(file, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

const isConfined = (name: string): boolean =>
  name === 'mysqld' && existsSync(MYSQLD_PROFILE) && existsSync('/sys/kernel/security/apparmor');

/** What to install where nothing can be fetched. */
export function howToInstall(products: readonly Product[]): string {
  const wanted = products.map((product) => {
    const version = MINIMUM[product].join('.');
    return `${TITLE[product]} ${version} or newer (${NAMES[product].join(', ')})`;
  });
  const fedora = products.map((product) => (product === 'mysql' ? 'mysql8.4-server' : product));
  return (
    `Not on PATH: ${wanted.join(', ')}. Install and start again: macOS: brew install ` +
    `${products.join(' ')}. Fedora, RHEL: dnf install ${fedora.join(' ')}. Arch and others: ` +
    "from the projects' own packages (MariaDB is not MySQL, Valkey is not Redis)."
  );
}
