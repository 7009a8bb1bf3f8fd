import { Problem } from '../../../common/errors/problem.ts';
import { seriesOf, SUPPORTED_SERIES } from '../../../common/mysql/series.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import type { VrrpPrograms } from '../../../common/servers/keepalived/kernel.ts';
import type { ProgramsByName } from '../../../common/servers/programs/fetched.ts';
import {
  findInstalled,
  type MysqlPrograms,
  NAMES,
  programsOnPath,
} from '../../../common/servers/programs/installed.ts';
import { MINIMUM, TITLE, type Product } from '../../../common/servers/programs/version.ts';
import type { Program } from '../../../common/system/run.ts';
import { canFetch, fetchProducts, type FetchOptions } from './fetch.ts';

export type { FetchProgress } from './fetch.ts';

const SILENTLY: FetchOptions = { cacheDir: CACHE_DIR, report: () => {} };

/** The programs that the stack starts, besides Node. */
export interface Programs extends MysqlPrograms {
  /** The same binary runs a Sentinel when started with `--sentinel`. */
  readonly redisServer: Program;
  readonly nginx: Program;
}

/**
 * Finds the stack's programs on PATH or in the cache, or else downloads them.
 * @throws Problem that says what to install, if a program is missing and cannot be downloaded
 */
export async function findPrograms(options: FetchOptions): Promise<Programs> {
  const take = await findAll(['mysql', 'redis', 'nginx'], options);
  return {
    ...mysqlFrom(take),
    redisServer: take('redis', 'redis-server'),
    nginx: take('nginx', 'nginx'),
  };
}

/** Finds or downloads only MySQL's programs. */
export const findMysql = async (options: FetchOptions = SILENTLY): Promise<MysqlPrograms> =>
  mysqlFrom(await findAll(['mysql'], options));

type Finder = (options?: FetchOptions) => Promise<Program>;
type Take = (product: Product, name: string) => Program;

const mysqlFrom = (take: Take): MysqlPrograms => ({
  mysqld: take('mysql', 'mysqld'),
  mysql: take('mysql', 'mysql'),
  mysqlbinlog: take('mysql', 'mysqlbinlog'),
});

async function findAll(products: readonly Product[], options: FetchOptions): Promise<Take> {
  const found = new Map<Product, ProgramsByName>();
  const missing: Partial<Record<Product, readonly string[]>> = {};
  for (const product of products) {
    const programs = await findInstalled(product, options);
    if (programs === undefined) missing[product] = NAMES[product];
    else found.set(product, programs);
  }
  const wanted = Object.keys(missing) as Product[];
  if (wanted.length > 0) {
    const unavailable = wanted.filter((product) => !canFetch(product));
    if (unavailable.length > 0)
      throw new Problem(howToInstall(unavailable), { code: 'PROGRAM_MISSING' });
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
 * Returns a function that finds or downloads a product whose only program has its name. That function
 * throws a Problem that says how to install it.
 */
const finderOf =
  (product: Product): Finder =>
  async (options = SILENTLY) =>
    (await findAll([product], options))(product, product);

export const findRestic: Finder = finderOf('restic');
export const findSysbench: Finder = finderOf('sysbench');
export const findHaproxy: Finder = finderOf('haproxy');

/**
 * Finds or downloads the programs for the virtual IP.
 * @throws Problem that says how to install them
 */
export async function findVrrpPrograms(options: FetchOptions): Promise<VrrpPrograms> {
  const take = await findAll(['keepalived', 'nftables', 'iproute2'], options);
  return {
    keepalived: take('keepalived', 'keepalived'),
    nft: take('nftables', 'nft'),
    ip: take('iproute2', 'ip'),
  };
}

/**
 * Finds or downloads MySQL Router.
 * @throws Problem that says how to install it
 */
export async function findRouter(
  options: FetchOptions,
): Promise<{ readonly router: Program; readonly keyring: Program }> {
  const take = await findAll(['mysql-router'], options);
  return {
    router: take('mysql-router', 'mysqlrouter'),
    keyring: take('mysql-router', 'mysqlrouter_keyring'),
  };
}

/**
 * Finds or downloads Prometheus and promtool.
 * @throws Problem that says how to install them
 */
export async function findPrometheus(
  options: FetchOptions,
): Promise<{ readonly prometheus: Program; readonly promtool: Program }> {
  const take = await findAll(['prometheus'], options);
  return { prometheus: take('prometheus', 'prometheus'), promtool: take('prometheus', 'promtool') };
}

/**
 * Finds mysqld_exporter under its upstream name or under Debian's, or else downloads it.
 * @throws Problem that says how to install it
 */
export async function findExporter(options: FetchOptions = SILENTLY): Promise<Program> {
  const product = 'mysqld-exporter';
  const upstream = await programsOnPath(product, ['mysqld_exporter'], options.signal);
  return (
    upstream?.['mysqld_exporter'] ?? (await findAll([product], options))(product, NAMES[product][0])
  );
}

/**
 * Finds or downloads wrk.
 * @returns undefined if it is missing and cannot be downloaded
 */
export async function findWrk(options: FetchOptions): Promise<Program | undefined> {
  const found = await findInstalled('wrk', options);
  if (found !== undefined || !canFetch('wrk')) return found?.['wrk'];
  try {
    return (await fetchProducts({ wrk: NAMES.wrk }, options)).get('wrk')?.['wrk'];
  } catch (error) {
    options.signal?.throwIfAborted();
    if (error instanceof Problem) return undefined;
    throw error;
  }
}

const FEDORA_PACKAGES: Partial<Record<Product, string>> = {
  mysql: 'mysql8.4-server',
  iproute2: 'iproute',
};

/** Homebrew's unversioned formula follows the newest series. A versioned one is not linked. */
const BREW_MYSQL = 'mysql@8.4';
const BREW_PATH = `, and add "$(brew --prefix ${BREW_MYSQL})/bin" to PATH`;

/** Installation instructions for systems on which programs cannot be downloaded. */
export function howToInstall(products: readonly Product[]): string {
  const wanted = products.map((product) => {
    const versions = product === 'mysql' ? SUPPORTED_SERIES : [MINIMUM[product].join('.'), 'newer'];
    return `${TITLE[product]} ${versions.join(' or ')} (${NAMES[product].join(', ')})`;
  });
  const brew = products.map((product) => (product === 'mysql' ? BREW_MYSQL : product));
  const fedora = products.map((product) => FEDORA_PACKAGES[product] ?? product);
  return (
    `Required programs were not found on PATH: ${wanted.join(', ')}. Install them and ` +
    `retry. macOS: brew install ${brew.join(' ')}${products.includes('mysql') ? BREW_PATH : ''}. ` +
    `Fedora, RHEL: dnf install ${fedora.join(' ')}. Other systems: use the vendors' packages. ` +
    'MariaDB and Valkey are not supported.'
  );
}

/** Describes a MySQL version of an unsupported series. Returns undefined for a supported one. */
export function unsupportedSeries(
  version: string,
): { readonly reason: string; readonly remedy: string } | undefined {
  if (SUPPORTED_SERIES.includes(seriesOf(version))) return undefined;
  const brew = process.platform === 'darwin' ? ` Run brew install ${BREW_MYSQL}${BREW_PATH}.` : '';
  return {
    reason: `MySQL ${version} is not of a supported series, and its data directory will not open with another series.`,
    remedy: `For data that you want to keep, put MySQL ${SUPPORTED_SERIES.join(' or ')} first on PATH and use a new data directory.${brew}`,
  };
}
