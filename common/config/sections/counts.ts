import { CACHE_LAYERS } from '../../names.ts';
import { UsageError } from '../../terminal/command.ts';
import { printable } from '../../terminal/printable.ts';
import { integer, type Platform, type Violation } from '../kinds.ts';
import { nearest } from '../suggest.ts';
import { MAX_READERS } from './readers.ts';
import { whyNoShards } from './shards.ts';

/* How many processes or pods each tier has. */

/** The tiers that `holdfast scale` changes. */
export const TIERS = ['web', 'edge', 'redis', 'sentinel', 'reader'] as const;

export type Tier = (typeof TIERS)[number];

/** The size of each tier. Redis topologies other than `sentinel` have 0 Sentinels. */
export type Counts = Readonly<Record<Tier, number>>;

/** The counts requested with `holdfast scale`. */
export type WantedCounts = Partial<Counts> & { readonly shards?: number };

/** Whether the counts include a tier that a database-only installation lacks. */
export const scalesApi = (counts: WantedCounts): boolean =>
  TIERS.some((tier) => tier !== 'reader' && tier in counts);

/** The path of the setting that holds each tier's replica count. */
export const COUNT_PATHS: Readonly<Record<Tier, string>> = {
  web: 'web.replicas',
  edge: 'edge.replicas',
  redis: 'redis.replicas',
  sentinel: 'redis.sentinels',
  reader: 'readers.replicas',
};

/** The smallest counts that survive the loss of one process. Readers are optional. */
export const MIN_COUNTS: Counts = { web: 2, edge: 2, redis: 2, sentinel: 3, reader: 0 };

/** The maximum size of each tier. Locally, the stack's port range is the constraint. */
export const MAX_COUNTS: Readonly<Record<Platform, Counts>> = {
  local: { web: 22, edge: 5, redis: 9, sentinel: 9, reader: MAX_READERS },
  kubernetes: { web: 100, edge: 100, redis: 9, sentinel: 9, reader: MAX_READERS },
};

const MYSQL_MEMBERS = 3;

const WHY_NOT_FEWER: Readonly<Partial<Record<Tier, string>>> = {
  web: 'with fewer than 2 Koa processes, requests fail while one restarts',
  edge: 'with fewer than 2 nginx, the API is unreachable while one restarts',
  redis: 'with fewer than 2 Redis servers, one failure sends every read to MySQL',
  sentinel: 'fewer than 3 Sentinels have no majority for a failover after one of them fails',
};

const range = (tier: Tier): readonly [number, number] => [
  MIN_COUNTS[tier],
  MAX_COUNTS.kubernetes[tier],
];

/** The schemas of the settings in {@link COUNT_PATHS}. */
export const COUNT_SETTINGS = {
  web: integer(3, range('web'), {
    description: `Number of Koa processes or pods; locally at most ${MAX_COUNTS.local.web}.`,
    localDefault: 2,
  }),
  edge: integer(2, range('edge'), {
    description: `Number of nginx processes or pods; locally at most ${MAX_COUNTS.local.edge}, and with a NodePort at most one for each labeled node.`,
  }),
  redis: integer(0, [0, MAX_COUNTS.kubernetes.redis], {
    description: 'Number of Redis servers, at least 2. The default, 0, means 3, or 2 for `double`.',
  }),
  sentinel: integer(3, range('sentinel'), {
    description: 'Number of Sentinels, for the `sentinel` topology. Their quorum is a majority.',
  }),
};

/** The settings that this section's functions read. */
interface Settings {
  readonly web: { readonly replicas: number };
  readonly edge: { readonly replicas: number };
  readonly readers: { readonly replicas: number };
  readonly redis: {
    readonly layer: keyof typeof CACHE_LAYERS;
    readonly replicas: number;
    readonly sentinels: number;
  };
}

/** Returns the configured size of each tier. */
export const countsOf = ({ web, edge, redis, readers }: Settings): Counts => ({
  web: web.replicas,
  edge: edge.replicas,
  redis: redis.replicas === 0 ? CACHE_LAYERS[redis.layer] : redis.replicas,
  sentinel: redis.layer === 'sentinel' ? redis.sentinels : 0,
  reader: readers.replicas,
});

/**
 * Returns why a count is invalid, as a phrase such as "is too many", or undefined if it is valid.
 */
function whyRefused(tier: Tier, count: number, platform: Platform): string | undefined {
  if (count < 0) return 'is negative';
  if (count < MIN_COUNTS[tier]) return `is not highly available: ${WHY_NOT_FEWER[tier]}`;
  const max = MAX_COUNTS[platform][tier];
  if (count <= max) return undefined;
  return platform === 'local'
    ? `is too many: the port range of a local stack has room for ${max}`
    : `is too many: the maximum is ${max}`;
}

/** Checks the counts against the limits of a platform. */
export function* countViolations(settings: Settings, platform: Platform): Generator<Violation> {
  const counts = { ...countsOf(settings), sentinel: settings.redis.sentinels };
  for (const tier of TIERS) {
    const why = whyRefused(tier, counts[tier], platform);
    if (why !== undefined) yield [COUNT_PATHS[tier], `${counts[tier]} ${why}`];
  }
}

/** Other names that the status and the documentation use for the tiers. */
const SYNONYMS = new Map([
  ['nginx', 'edge'],
  ['koa', 'web'],
  ['sentinels', 'sentinel'],
  ['readers', 'reader'],
  ['shard', 'shards'],
]);

const NAMES = [...TIERS, 'shards'] as const;

const isScalable = (name: string): name is keyof WantedCounts =>
  (NAMES as readonly string[]).includes(name);

function unknownTier(name: string): UsageError {
  const meant = nearest(name, NAMES);
  const remedy = meant === undefined ? `Expected ${NAMES.join(', ')}.` : `Did you mean ${meant}?`;
  return new UsageError(`Cannot scale "${name}". ${remedy}`);
}

/**
 * Parses the arguments of `holdfast scale`.
 * @param words such as `web=5`
 * @throws UsageError for the first argument that is malformed or out of range
 */
export function parseCounts(
  words: readonly string[],
  platform: Platform = 'kubernetes',
): WantedCounts {
  const counts: Partial<Record<keyof WantedCounts, number>> = {};
  for (const word of words) {
    const [, written, digits] = /^\s*([a-z]+)\s*=\s*(\d{1,9})\s*$/i.exec(word) ?? [];
    if (written === undefined)
      throw new UsageError(
        `"${printable(word)}" is not TIER=COUNT with a whole number, such as web=5.`,
      );
    const name = SYNONYMS.get(written.toLowerCase()) ?? written.toLowerCase();
    const count = Number(digits);
    if (name === 'mysql') {
      if (count === MYSQL_MEMBERS) continue;
      throw new UsageError(
        `mysql=${count} is not supported: MySQL always has ${MYSQL_MEMBERS} members. Fewer cannot fail over without losing writes, and adding members is not implemented.`,
      );
    }
    if (!isScalable(name)) throw unknownTier(name);
    const why =
      name === 'shards' ? whyNoShards(count, platform) : whyRefused(name, count, platform);
    if (why !== undefined) throw new UsageError(`${name}=${count} ${why}.`);
    if ((counts[name] ?? count) !== count)
      throw new UsageError(`${name} is given twice, as ${counts[name]} and ${count}. Remove one.`);
    counts[name] = count;
  }
  return counts;
}
