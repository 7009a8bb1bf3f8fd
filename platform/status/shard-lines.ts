import { styleText } from 'node:util';
import type { ShardView } from './view.ts';

function shardLine(view: ShardView): string {
  const { shard, joined, situation, paused, primary, members, problems } = view;
  const facts = [
    !joined && 'being added',
    paused && 'operator paused',
    situation ?? 'the operator is not responding',
    primary === null ? 'no primary' : `primary ${primary}`,
    ...members.map(({ name, role }) => name !== primary && `${name} ${role}`),
    ...problems,
  ];
  const text = `shard ${shard}  ${facts.filter((fact) => typeof fact === 'string').join('; ')}`;
  return situation === 'healthy' && problems.length === 0 ? text : styleText('red', text);
}

/** Returns one status line per shard, or no lines if there is only one shard. */
export function shardLines(shards: readonly ShardView[] | undefined): readonly string[] {
  if (shards === undefined) return [];
  const resume = `To complete the new shards, run npx holdfast scale shards=${shards.length}.`;
  return [
    ...shards.map(shardLine),
    'The MySQL members above are shard 0. For another shard, run npx holdfast status --shard K.',
    ...(shards.every(({ joined }) => joined) ? [] : [resume]),
  ];
}
