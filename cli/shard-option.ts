import { UsageError, type Where } from '../common/command.ts';
import { shardDirectory, storedShards } from '../local/shards/paths.ts';

/** Commands that act on one MySQL cluster, and so accept `--shard`. */
const FOR_ONE_SHARD = new Set([
  'status',
  'logs',
  'mysql',
  'switchover',
  'pause',
  'resume',
  'failover',
  'data keep',
  'data discard',
  'kill',
  'backup',
  'backup list',
  'backup changes',
  'upgrade-mysql',
]);

/**
 * The data directory that a command acts on.
 * @param name of the command, such as `backup list`
 * @throws UsageError when `--shard` is wrong for the command, or is missing
 */
export function directoryFor(name: string, { data, target, shard }: Where): string {
  if (shard === undefined) {
    const count = name === 'upgrade-mysql' && target === 'local' ? storedShards(data) : 1;
    if (count === 1) return data;
    throw new UsageError(
      `This installation has ${count} shards, and each needs its own run. Run the command with --shard 0, and so on up to --shard ${count - 1}.`,
    );
  }
  if (target === 'kubernetes')
    throw new UsageError('Shards are not supported on Kubernetes yet. Omit --shard.', {
      code: 'UNSUPPORTED_PLATFORM',
    });
  if (!FOR_ONE_SHARD.has(name))
    throw new UsageError(`holdfast ${name} cannot be pointed at one shard. Omit --shard.`);
  const count = storedShards(data);
  if (shard < count) return shardDirectory(data, shard);
  const known = count === 1 ? 'only shard 0' : `the shards 0 to ${count - 1}`;
  throw new UsageError(`There is no shard ${shard}: ${data} has ${known}.`);
}
