import { run, RunError, type Program } from '../../system/run.ts';

/**
 * A third-party product whose programs holdfast runs. restic stores backups. wrk and sysbench
 * generate load. keepalived, nftables and iproute2 provide the virtual IP. Prometheus tests the
 * alerts. mysqld_exporter serves MySQL's metrics. HAProxy and MySQL Router are benchmarked
 * against the gateway.
 */
export type Product =
  | 'mysql'
  | 'redis'
  | 'nginx'
  | 'restic'
  | 'wrk'
  | 'sysbench'
  | 'keepalived'
  | 'nftables'
  | 'iproute2'
  | 'prometheus'
  | 'mysqld-exporter'
  | 'haproxy'
  | 'mysql-router';

/** The minimum version of each product, as [major, minor]. */
export const MINIMUM: Readonly<Record<Product, readonly [number, number]>> = {
  mysql: [8, 4],
  redis: [7, 0],
  nginx: [1, 22],
  wrk: [4, 0],
  sysbench: [1, 0],
  // holdfast relies on the exit codes and the retry messages of restic 0.18.
  restic: [0, 18],
  keepalived: [2, 2],
  // nftables 1.0 is the first version with the egress hook.
  nftables: [1, 0],
  iproute2: [5, 0],
  prometheus: [2, 42],
  // Earlier versions send SHOW SLAVE STATUS, which MySQL 8.4 has removed.
  'mysqld-exporter': [0, 16],
  haproxy: [2, 4],
  'mysql-router': [8, 4],
};

/** Names for messages. */
export const TITLE: Readonly<Record<Product, string>> = {
  mysql: 'MySQL',
  redis: 'Redis',
  nginx: 'nginx',
  restic: 'restic',
  wrk: 'wrk',
  sysbench: 'sysbench',
  keepalived: 'keepalived',
  nftables: 'nftables',
  iproute2: 'iproute2',
  prometheus: 'Prometheus',
  'mysqld-exporter': 'mysqld_exporter',
  haproxy: 'HAProxy',
  'mysql-router': 'MySQL Router',
};

const VERSION_PATTERNS: Readonly<Record<Product, RegExp>> = {
  mysql: /\bVer (\d+\.\d+\.\d+)/,
  redis: /^Redis server v=(\d+\.\d+\.\d+)/,
  nginx: /^nginx version: nginx\/(\d+\.\d+\.\d+)/,
  restic: /^restic (\d+\.\d+\.\d+)/,
  wrk: /^wrk (?:\w+\/)?(\d+\.\d+\.\d+)/,
  sysbench: /^sysbench (\d+\.\d+\.\d+)/,
  keepalived: /^Keepalived v(\d+\.\d+\.\d+)/,
  nftables: /^nftables v(\d+\.\d+\.\d+)/,
  iproute2: /^ip utility, iproute2-(\d+\.\d+\.\d+)/,
  haproxy: /^HAProxy version (\d+\.\d+\.\d+)/,
  'mysql-router': /\bVer (\d+\.\d+\.\d+)/,
  'mysqld-exporter': /^\S*mysqld.exporter, version (\d+\.\d+\.\d+)/,
  prometheus: /^prom(?:etheus|tool), version (\d+\.\d+\.\d+)/,
};

/**
 * Parses a program's version output.
 * @returns undefined for another product, such as MariaDB, whose programs have MySQL's names
 */
export function versionOf(product: Product, response: string): string | undefined {
  if (/mariadb/i.test(response)) return undefined;
  return VERSION_PATTERNS[product].exec(response.trim())?.[1];
}

/** The argument with which a program prints its version. */
const VERSION: Readonly<Record<Product, string>> = {
  mysql: '--version',
  redis: '--version',
  nginx: '-v',
  restic: 'version',
  wrk: '-v',
  sysbench: '--version',
  keepalived: '--version',
  nftables: '--version',
  iproute2: '-V',
  prometheus: '--version',
  'mysqld-exporter': '--version',
  haproxy: '-v',
  'mysql-router': '--version',
};

/**
 * Runs a program to get its version.
 * @returns undefined if it fails to run or is another product
 */
export async function askVersion(
  product: Product,
  program: Program,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const options = { env: program.env, ...(signal === undefined ? {} : { signal }) };
  try {
    const { stdout, stderr } = await run([...program.command, VERSION[product]], options);
    return versionOf(product, stdout + stderr);
  } catch (error) {
    // wrk exits with 1 after printing its version, so parse the output of the failed run.
    const isWrk = product === 'wrk' && error instanceof RunError;
    return isWrk ? versionOf(product, error.output) : undefined;
  }
}

/** The upstream part of a Debian version: `7.0.15` of `5:7.0.15-1~deb12u10`. */
export const upstreamVersion = (version: string): string =>
  version
    .replace(/^\d+:/, '')
    .replace(/-[^-]*$/, '')
    .replace(/[+~].*$/, '');

/** Negative if the first version is older, and 0 if both are equal. */
export const compareVersions = (a: string, b: string): number =>
  a.localeCompare(b, 'en', { numeric: true });

/** Whether a version, such as `8.4.2`, is at least the product's {@link MINIMUM}. */
export function isNewEnough(product: Product, version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const [leastMajor, leastMinor] = MINIMUM[product];
  return major > leastMajor || (major === leastMajor && minor >= leastMinor);
}
