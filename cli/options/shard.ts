import { shardNamespace } from '../../common/deployment/shard-names.ts';
import { UsageError, type Where } from '../../common/terminal/command.ts';
import { shardDirectory } from '../../platform/local/shards/paths.ts';
import { platformAt } from '../operations/running-stack.ts';

/** Commands that act on one MySQL cluster, and so accept `--shard`. */
export const FOR_ONE_SHARD: ReadonlySet<string> = new Set([
  'status',
  'events',
  'logs',
  'mysql',
  'import',
  'migrate check',
  'migrate start',
  'database create',
  'database url',
  'database list',
  'database rotate',
  'account create',
  'account url',
  'account list',
  'account rotate',
  'switchover',
  'verify',
  'pause',
  'resume',
  'failover',
  'data keep',
  'data discard',
  'sessions',
  'kill',
  'backup',
  'backup list',
  'backup changes',
  'backup remove',
  'backup repair',
  'restore table',
  'restore database',
  'upgrade-mysql',
]);

/** Maps an installation's data directory and namespace to those of the given shard. */
export const whereOf = <T extends Where>(where: T, shard: number): T => ({
  ...where,
  data: shardDirectory(where.data, shard),
  namespace: shardNamespace(where.namespace, shard),
});

/**
 * Validates `--shard`, and returns the location that the command acts on.
 * @param name the command name, such as `backup list`
 * @throws UsageError when `--shard` is invalid for the command, or is required but missing
 */
export async function selectShard(name: string, where: Where): Promise<Where> {
  const { data, namespace, target, shard } = where;
  if (shard === undefined) {
    const count = name === 'upgrade-mysql' ? await platformAt(where).shards() : 1;
    if (count === 1) return where;
    throw new UsageError(
      `This installation has ${count} shards, and each needs its own run. Run the command with --shard 0, and so on up to --shard ${count - 1}.`,
    );
  }
  if (!FOR_ONE_SHARD.has(name))
    throw new UsageError(`holdfast ${name} cannot be pointed at one shard. Omit --shard.`);
  const count = await platformAt(where).shards();
  if (shard < count) return whereOf(where, shard);
  const known = count === 1 ? 'only shard 0' : `the shards 0 to ${count - 1}`;
  const place = target === 'local' ? data : `the namespace ${namespace}`;
  throw new UsageError(`There is no shard ${shard}: ${place} has ${known}.`);
}
