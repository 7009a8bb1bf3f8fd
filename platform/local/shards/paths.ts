import { join } from 'node:path';
import { isDataDirectory } from '../stack/data-directory.ts';

/** The data directory of a shard. Shard 0 uses the installation's data directory itself. */
export const shardDirectory = (dataDir: string, shard: number): string =>
  shard === 0 ? dataDir : join(dataDir, `shard-${shard}`);

/** How many shards a data directory has; at least 1. */
export function storedShards(dataDir: string): number {
  let count = 1;
  while (isDataDirectory(shardDirectory(dataDir, count))) count += 1;
  return count;
}

/** The data directories of all shards, by shard number. */
export const shardDirectories = (dataDir: string): readonly string[] =>
  Array.from({ length: storedShards(dataDir) }, (_, shard) => shardDirectory(dataDir, shard));
