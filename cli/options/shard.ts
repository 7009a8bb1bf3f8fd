import { UsageError, type Where } from '../../common/terminal/command.ts';
import { platformAt } from '../operations/running-stack.ts';
import { acceptsShard } from './target.ts';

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
  if (!acceptsShard(name))
    throw new UsageError(`holdfast ${name} cannot be pointed at one shard. Omit --shard.`);
  const count = await platformAt(where).shards();
  if (shard < count) return platformAt(where).shard(shard);
  const known = count === 1 ? 'only shard 0' : `the shards 0 to ${count - 1}`;
  const place = target === 'local' ? data : `the namespace ${namespace}`;
  throw new UsageError(`There is no shard ${shard}: ${place} has ${known}.`);
}
