import { Problem } from '../../../common/errors/problem.ts';
import { DATABASE } from '../../../common/names.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import type { PrivateMysqld } from '../../../data/backup/private-mysqld.ts';
import type { Target } from '../../../data/backup/repository/catalog.ts';
import type { Repository } from '../../../data/backup/repository/repository.ts';
import { MissingError } from '../../../data/backup/repository/restic-errors.ts';
import { withoutMoved } from '../../../data/backup/repository/succession.ts';
import {
  type PlannedRestore,
  findRestore,
  hasBackupBefore,
} from '../../../data/backup/restore/restore.ts';
import type { Repositories } from './repository.ts';

/*
 * Determines which shards a restore needs, and from which backups. A new shard is added to the
 * routing table only once the shard has a verified backup. Until then, the shard holds no rows.
 */

/**
 * The inputs for restoring shards: their backup repositories, and the point in time or GTID to
 * restore to.
 */
export interface ShardSource {
  readonly repositories: Repositories;
  readonly target: Target;
  /** The cluster IDs from `--cluster`, indexed by shard. */
  readonly clusters: readonly string[];
}

const HAS_ROUTING = `SELECT 1 FROM information_schema.tables
  WHERE table_schema = '${DATABASE}' AND table_name = 'shard_routing'`;
const ROUTING = `SELECT shard, shards FROM ${DATABASE}.shard_routing WHERE id = 1`;

/**
 * Reads the shard count from the routing table of one restored shard.
 * @returns undefined if the routing table is missing or empty, because the cluster was never set up
 * as a shard
 * @throws Problem if the data belongs to another shard
 */
export async function announcedShards(
  { query }: PrivateMysqld,
  shard: number,
): Promise<number | undefined> {
  if ((await query(HAS_ROUTING)).length === 0) return undefined;
  const [row] = await query(ROUTING);
  if (row === undefined) return undefined;
  const found = Number(row['shard']);
  if (found === shard) return Number(row['shards']);
  throw new Problem(
    `The backups contain shard ${found}, not shard ${shard}. Set BACKUP_REPOSITORY to the ` +
      'repository of the whole installation, which has the backups of shard K in shard-K.',
    { code: 'BACKUP_NOT_FOUND' },
  );
}

/**
 * Rejects restoring several shards to a GTID, because a GTID is a position in only one shard.
 * @throws UsageError
 */
export function refuseGtid(target: Target, shards: number): void {
  if (shards === 1 || target === 'newest' || 'at' in target) return;
  throw new UsageError(
    `Cannot restore ${shards} shards with --before: a GTID is a position in one shard. Use ` +
      '--at with a time just before the transaction; npx holdfast backup changes shows its time.',
  );
}

/**
 * Plans the restore of a shard other than 0.
 * @throws Problem that names the shard, or UsageError if `--cluster` is required
 */
export async function planShard(shard: number, source: ShardSource): Promise<PlannedRestore> {
  const { repositories, target, clusters } = source;
  const repository = repositories.ofShard(shard);
  const cluster = clusters[shard];
  try {
    if (cluster === undefined) await refuseAmbiguity([repositories.repository, repository]);
    return await findRestore(repository, target, cluster);
  } catch (error) {
    throw shardProblem(shard, error);
  }
}

/**
 * Whether to restore a shard that no restored shard lists in its routing table. An unlisted shard
 * can still have rows in two cases:
 * - The installation runs without the API (`databaseOnly`).
 * - The other shards' backups were failing, and so do not record that the shard was added.
 * @param say prints a notice if the shard is left out
 * @throws Problem if the shard's repository cannot be read, unless `--cluster` excludes the shard
 */
export async function isUnannounced(
  shard: number,
  { repositories, target, clusters }: ShardSource,
  say: (line: string) => void,
): Promise<boolean> {
  const exists = await hasBackupBefore(repositories.ofShard(shard), target).catch(
    (cause: Error) => {
      // This shard's backup directory cannot be read. If `--cluster` names only the earlier shards,
      // skip this shard with a notice. The shard may never have existed, in which case the
      // repository's credentials need not cover its directory.
      if (clusters.length === shard)
        return say(`If the installation had a shard ${shard}, it is left out: ${cause.message}`);
      throw new Problem(
        `Nothing was restored, because shard ${shard} may have backups that cannot be read. ` +
          `${cause.message} To restore without it, name the ID of each earlier shard with ` +
          '--cluster; npx holdfast backup list shows them.',
        { code: 'BACKUP_REPOSITORY_UNAVAILABLE', cause },
      );
    },
  );
  if (exists !== true) return false;
  const isGtid = target !== 'newest' && 'before' in target;
  if (!isGtid && clusters.length !== shard) return true;
  const why = isGtid ? 'a GTID is a position in one shard' : '--cluster names no ID for it';
  say(`Shard ${shard} has backups, but is left out: ${why}.`);
  return false;
}

/**
 * Requires `--cluster` if a repository has backups of several clusters. The user must choose,
 * because the backups do not record which clusters were shards of the same installation.
 */
async function refuseAmbiguity(repositories: readonly Repository[]): Promise<void> {
  for (const repository of repositories) {
    const archived = await repository.archived();
    if (withoutMoved(archived.filter(({ catalog }) => catalog.copies.length > 0)).length <= 1)
      continue;
    throw new UsageError(
      `${repository.location} contains several clusters. Name one for each shard, in shard ` +
        'order, with --cluster ID0,ID1,…; npx holdfast backup list shows the IDs.',
    );
  }
}

/** Adds the shard number to an error's message. Unexpected errors are returned unchanged. */
export function shardProblem(shard: number, error: unknown): unknown {
  if (!(error instanceof Problem || error instanceof UsageError)) return error;
  const remedy =
    error instanceof MissingError
      ? ` If it is lost, use --at with a time before shard ${shard} was added.`
      : '';
  const message = `Nothing was restored, because shard ${shard} is required. ${error.message}${remedy}`;
  const options = { code: error.code, cause: error };
  return error instanceof UsageError
    ? new UsageError(message, options)
    : new Problem(message, options);
}
