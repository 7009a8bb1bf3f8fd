import { integer, type Platform } from '../kinds.ts';
import type { Violation } from '../rules.ts';
import type { Settings } from '../schema.ts';

/** Each shard is three more MySQL servers on the same machine. */
export const MAX_SHARDS = 8;

const PORTS_PER_SHARD = 100;
const LAST_PORT = 65_535;

/** The base port of a shard. The hundred ports after those of shard 0 belong to `start --links`. */
export const shardBasePort = (basePort: number, shard: number): number =>
  shard === 0 ? basePort : basePort + PORTS_PER_SHARD * (shard + 1);

/** `mysql.shards`. */
export const shards = integer(1, [1, MAX_SHARDS], {
  description:
    'Number of MySQL clusters that share the rows of `/api/property`; more than 1 only locally. Shards are never removed, so a lower value has no effect.',
});

/** Why a number of shards is refused, to follow the number; undefined when it is valid. */
export function whyNoShards(count: number, platform: Platform): string | undefined {
  if (count < 1) return 'is too few: there is always at least 1 shard';
  if (count > 1 && platform === 'kubernetes')
    return 'is not supported on Kubernetes yet: only a local installation can have several shards';
  return count > MAX_SHARDS ? `is too many: the maximum is ${MAX_SHARDS}` : undefined;
}

/** Why the settings of a local stack do not allow so many shards, to follow the number. */
export function shardConflict(settings: Settings, count: number): string | undefined {
  if (count === 1) return undefined;
  const { databaseOnly, local, gateway, edge } = settings;
  if (databaseOnly)
    return 'shards need the API, which routes the rows of /api/property to them: unset databaseOnly';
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
  const why = whyNoShards(count, platform) ?? shardConflict(settings, count);
  if (why !== undefined) yield ['mysql.shards', `${count} ${why}`];
}
