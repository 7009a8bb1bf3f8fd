import { APP, LABELS, WORKLOADS } from '../common/kubernetes.ts';
import {
  SHARDS_CONFIG_MAP,
  SHARD_OF_LABEL,
  shardNamespace,
  shardsKnownTo,
} from '../common/shards.ts';
import { shardHealth, type ShardView } from '../local/shards/status.ts';
import type { StatusView } from '../local/view/status-lines.ts';
import { Kubectl } from './kubectl.ts';
import type { Pod } from './objects.ts';

/** kubectl in the namespace of a shard. */
export const kubectlOf = ({ namespace }: Kubectl, shard: number): Kubectl =>
  new Kubectl(shardNamespace(namespace, shard));

/** The most that any pod knows: after an apply of older manifests, the old web pods stay. */
export const shardsIn = (pods: readonly Pod[]): number =>
  Math.max(1, ...pods.map(({ spec }) => shardsKnownTo(spec)));

/** How many shards the installation has, including those that are being added. */
export async function installedShards(kubectl: Kubectl): Promise<number> {
  const text = await kubectl.run(['get', 'pods', '-l', `${LABELS.name}=${APP}`, '-o', 'json']);
  return shardsIn((JSON.parse(text) as { readonly items: readonly Pod[] }).items);
}

/** The namespace of the installation, if this is that of a further shard; otherwise empty. */
export const parentOf = (kubectl: Kubectl): Promise<string> =>
  kubectl.run([
    'get',
    'deployment',
    WORKLOADS.operator,
    '--ignore-not-found',
    '-o',
    `jsonpath={.metadata.labels.${SHARD_OF_LABEL}}`,
  ]);

/** The data of {@link SHARDS_CONFIG_MAP}. */
export async function shardProgress(kubectl: Kubectl): Promise<Readonly<Record<string, string>>> {
  const data = ['--ignore-not-found', '-o', 'jsonpath={.data}'];
  const text = await kubectl.run(['get', 'configmap', SHARDS_CONFIG_MAP, ...data]);
  return JSON.parse(text || '{}') as Readonly<Record<string, string>>;
}

/** @param statuses of each shard's namespace; undefined where nothing runs */
export async function shardViews(
  kubectl: Kubectl,
  statuses: readonly (StatusView | undefined)[],
): Promise<readonly ShardView[]> {
  const progress: Readonly<Record<string, string>> = await shardProgress(kubectl).catch(
    (error: Error) => ({
      [statuses.length]: error.message,
    }),
  );
  const complete = Object.entries(progress).filter(([, pending]) => pending === '');
  const joined = Math.max(1, ...complete.map(([count]) => Number(count)));
  const pending = progress[statuses.length] ?? '';
  return statuses.map((status, shard) => ({
    shard,
    namespace: shardNamespace(kubectl.namespace, shard),
    joined: shard < joined,
    ...(pending !== '' && shard >= joined && { pending }),
    ...shardHealth(status),
  }));
}
