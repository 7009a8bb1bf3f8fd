import { integer, type Platform, type Violation } from '../kinds.ts';

/**
 * The maximum number of shards in a local stack, where each adds three MySQL servers to the
 * machine.
 */
export const MAX_SHARDS = 8;
/**
 * The maximum number of shards on Kubernetes. It is limited because every API process and gateway
 * connects to every shard.
 */
export const MAX_ON_KUBERNETES = 32;

const PORTS_PER_SHARD = 100;
const LAST_PORT = 65_535;

/**
 * Returns the first of a shard's 100 local ports. The 100 ports after those of shard 0 are skipped,
 * because the fault injection proxies of `start --links` use them.
 */
export const shardBasePort = (basePort: number, shard: number): number =>
  shard === 0 ? basePort : basePort + PORTS_PER_SHARD * (shard + 1);

/** The `mysql.shards` setting. */
export const shards = integer(1, [1, MAX_ON_KUBERNETES], {
  description: `Number of MySQL clusters, which are called [shards](../guides/shards.md); locally at most ${MAX_SHARDS}. A shard cannot be removed.`,
});

/**
 * Returns why a shard count is invalid, as a phrase such as "is too few", or undefined if valid.
 */
export function whyNoShards(count: number, platform: Platform): string | undefined {
  if (count < 1) return 'is too few: there is always at least 1 shard';
  const most = platform === 'local' ? MAX_SHARDS : MAX_ON_KUBERNETES;
  return count > most ? `is too many: the maximum is ${most}` : undefined;
}

/** The settings that this section's functions read. */
interface Settings {
  readonly mysql: { readonly shards: number };
  readonly local: { readonly port: number; readonly basePort: number };
  readonly gateway: { readonly port: number; readonly readPort: number };
  readonly edge: { readonly tls: { readonly certificate: string; readonly port: number } };
  readonly restore: { readonly repository: string; readonly until: string };
}

/**
 * Describes a port conflict that prevents a local stack from running `count` shards, if any. The
 * caller prefixes the message with the count.
 */
export function shardConflict(settings: Settings, count: number): string | undefined {
  if (count === 1) return undefined;
  const { local, gateway, edge } = settings;
  const first = shardBasePort(local.basePort, 1);
  const last = shardBasePort(local.basePort, count - 1) + PORTS_PER_SHARD - 1;
  const need = `shards need the ports ${first} to ${last}`;
  if (last > LAST_PORT) return `${need}: choose a lower local.basePort`;
  const taken = Object.entries({
    'local.port': local.port,
    'gateway.port': gateway.port,
    'gateway.readPort': gateway.readPort,
    ...(edge.tls.certificate !== '' && { 'edge.tls.port': edge.tls.port }),
  }).find(([, port]) => port >= first && port <= last);
  return taken && `${need}: choose another ${taken[0]} than ${taken[1]}`;
}

export function* shardViolations(settings: Settings, platform: Platform): Generator<Violation> {
  const count = settings.mysql.shards;
  const isLocal = platform === 'local';
  const why =
    whyNoShards(count, platform) ?? (isLocal ? shardConflict(settings, count) : undefined);
  if (why !== undefined) yield ['mysql.shards', `${count} ${why}`];
  // With several shards, `restore.until` must be a time, because a GTID is a position in only one
  // shard. After normalization, a GTID ends in a digit and a time ends in Z.
  const { repository, until } = settings.restore;
  if (!isLocal && count > 1 && repository !== '' && /\d$/.test(until))
    yield [
      'restore.until',
      `a GTID is a position in one shard, so it cannot restore ${count}: use a time just before the transaction, or remove the restore settings if the restore has finished`,
    ];
}
