import { Problem, saysDiskFull } from '../../../common/errors/problem.ts';
import { seriesOf, SUPPORTED_SERIES } from '../../../common/mysql/series.ts';
import {
  compareVersions,
  isNewEnough,
  MINIMUM,
  TITLE,
  type Product,
} from '../../../common/servers/programs/version.ts';
import { RunError } from '../../../common/system/run.ts';
import type { Apt } from './apt.ts';
import type { Pin } from './conda/pin.ts';

/** Names of the packages in the repositories of Debian, Ubuntu and MySQL. */
const PACKAGES: Readonly<Record<Product, readonly string[]>> = {
  mysql: ['server', 'client'].map((part) => `^mysql-(community-)?${part}-core(-[0-9.]+)?$`),
  redis: ['^redis-server$'],
  nginx: ['^nginx$'],
  restic: ['^restic$'],
  wrk: ['^wrk$'],
  sysbench: ['^sysbench$'],
  keepalived: ['^keepalived$'],
  nftables: ['^nftables$'],
  iproute2: ['^iproute2$'],
  prometheus: ['^prometheus$'],
  'mysqld-exporter': ['^prometheus-mysqld-exporter$'],
  haproxy: ['^haproxy$'],
  'mysql-router': ['^mysql-router(-community)?$'],
};

/** An apt suite, such as `bookworm` or `unstable`, on the machine's configured mirrors. */
export interface Suite {
  readonly title: string;
  /** Reads the suite's package lists on the first call, and caches the result. */
  readonly read: () => Promise<Apt>;
}

export interface AptChoice {
  readonly apt: Apt;
  /** The names of the packages that contain the wanted programs, without their dependencies. */
  readonly roots: readonly string[];
  readonly version: string;
  readonly suite: string;
}

interface ChoiceOptions {
  readonly signal?: AbortSignal | undefined;
  /** The only MySQL series to accept, such as `8.4`. Default: any supported series. */
  readonly mysqlSeries?: string | undefined;
  /** The MySQL version of existing data. It overrides `mysqlSeries`, and excludes older releases. */
  readonly dataVersion?: string | undefined;
  /** The build to use if no suite offers an acceptable version. */
  readonly pin?: Pin | undefined;
}

function acceptedSeries(requested = ''): readonly string[] {
  if (requested === '') return SUPPORTED_SERIES;
  if (/^\d+\.\d+$/.test(requested) && isNewEnough('mysql', requested)) return [requested];
  throw new Problem(
    `HOLDFAST_MYSQL_SERIES must be ${MINIMUM.mysql.join('.')} or a later series, not ${JSON.stringify(requested)}.`,
    { code: 'INVALID_CONFIG' },
  );
}

const otherSeriesHint = (series: string): string =>
  ` To download MySQL ${series} instead, set HOLDFAST_MYSQL_SERIES=${series}. holdfast is tested ` +
  `only with ${SUPPORTED_SERIES.join(' and ')}, and MySQL cannot downgrade its data to an older series.`;

/**
 * Chooses the first apt suite that offers an acceptable version of a product, or else the pinned
 * build. MySQL must be of a supported release series, because a development suite can move to an
 * untested one at any time.
 * @throws Problem that lists what each source offers
 */
export async function chooseSource(
  product: Product,
  suites: readonly Suite[],
  { signal, mysqlSeries, dataVersion, pin }: ChoiceOptions,
): Promise<AptChoice | Pin> {
  const requested = dataVersion === undefined ? mysqlSeries : seriesOf(dataVersion);
  const series = product === 'mysql' ? acceptedSeries(requested) : undefined;
  const isAcceptable = ({ version }: { readonly version: string }): boolean =>
    series === undefined
      ? isNewEnough(product, version)
      : series.includes(seriesOf(version)) && compareVersions(version, dataVersion ?? '0') >= 0;
  const refusals: string[] = [];
  let hint = '';
  for (const { title, read } of suites) {
    try {
      const apt = await read();
      const offers = await Promise.all(PACKAGES[product].map((pattern) => apt.candidates(pattern)));
      const found = offers.flatMap((packages) => packages.find(isAcceptable) ?? []);
      if (found[0] !== undefined && found.length === offers.length)
        return {
          apt,
          roots: found.map(({ name }) => name),
          version: found[0].version,
          suite: title,
        };
      const newest = offers.every(({ length }) => length > 0) ? offers[0]?.[0]?.version : undefined;
      refusals.push(`${title} offers version ${newest ?? 'none'}`);
      if (series !== undefined && newest !== undefined && isNewEnough(product, newest))
        hint ||= otherSeriesHint(seriesOf(newest));
    } catch (error) {
      signal?.throwIfAborted();
      if (!(error instanceof RunError) || saysDiskFull(error.output)) throw error;
      refusals.push(`${title} could not be read (${error.message})`);
    }
  }
  if (pin !== undefined) {
    if (isAcceptable(pin)) return pin;
    refusals.push(`the pinned build from conda-forge is version ${pin.version}`);
  }
  const why = refusals.join('; ') || 'apt has no package source for this operating system release';
  if (series !== undefined && dataVersion !== undefined)
    throw new Problem(
      `The existing data needs MySQL ${dataVersion} or a later ${requested} release, which could not ` +
        `be downloaded: ${why}. Install it and add it to PATH, or choose another directory with --data.`,
      { code: 'DOWNLOAD_FAILED' },
    );
  const what = series === undefined ? TITLE[product] : `MySQL ${series.join(' or ')}`;
  throw new Problem(
    `${what} could not be downloaded: ${why}. Check the apt sources and the ` +
      `network, or install it manually and add it to PATH.${hint}`,
    { code: 'DOWNLOAD_FAILED' },
  );
}
