import type { Topology } from './topology.ts';

/**
 * Explains why a process cannot write, worded to follow the process's name.
 * @param shards the topology of each shard
 * @returns undefined if every shard's primary is reachable, or the shard is a standby
 */
export function unreachablePrimary(
  shards: readonly Pick<Topology, 'primary' | 'standbys'>[],
): string | undefined {
  const missing = shards.flatMap((topology, shard) =>
    (topology.primary() ?? topology.standbys()[0]) ? [] : [shard],
  );
  if (missing.length === 0) return undefined;
  const which = shards.length === 1 ? '' : ` of shard ${missing.join(', ')}`;
  return `cannot reach the MySQL primary${which}`;
}
