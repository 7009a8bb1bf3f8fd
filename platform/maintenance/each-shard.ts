import type { Installation } from './installation.ts';

/** Calls `read` on all shards concurrently, and returns the results indexed by shard number. */
export async function fromEachShard<T>(
  installation: Installation,
  read: (shard: Installation) => Promise<T>,
): Promise<readonly T[]> {
  const length = await installation.shardCount();
  return await Promise.all(
    Array.from({ length }, async (_, shard) => await read(installation.shard(shard))),
  );
}
