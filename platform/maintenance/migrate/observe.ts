import type { Row } from '../../../data/migrate/cutover/control-lock.ts';
import { briefly } from '../../../data/migrate/cutover/watch.ts';
import { clusterServer, type Server } from '../../../data/migrate/server.ts';
import { MIGRATION, type Logins } from '../../../data/migrate/state.ts';
import type { Installation } from '../installation.ts';

export interface Found {
  readonly shard: number;
  readonly row: Row;
}

export const clusterOf = (installation: Installation, shard: number): Server =>
  clusterServer(installation.shard(shard).databases.primary);

export const shardsOf = async (installation: Installation): Promise<readonly number[]> =>
  Array.from({ length: await installation.shardCount() }, (_, shard) => shard);

export const shardsBesides = async (
  installation: Installation,
  own: number,
): Promise<readonly Server[]> =>
  (await shardsOf(installation))
    .filter((shard) => shard !== own)
    .map((shard) => clusterOf(installation, shard));

/**
 * Finds the MySQL row that holds the online migration's state. Reads only the shard named in
 * `assignment`. If `assignment` is missing, as after a restore from a backup, searches all shards.
 */
export async function findMigration(
  installation: Installation,
  { assignment }: Logins,
  signal: AbortSignal,
): Promise<Found | undefined> {
  for (const shard of assignment ? [assignment.shard] : await shardsOf(installation)) {
    const row = await briefly(clusterOf(installation, shard), signal, async (session) => {
      const stored = await MIGRATION.read(session);
      await session.confirm();
      return stored;
    });
    if (row !== undefined) return { shard, row };
  }
  return undefined;
}
