import { labelSelector, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import {
  SHARDS_CONFIG_MAP,
  SHARD_OF_LABEL,
  furtherShards,
  joinedKey,
  pendingKey,
  shardNamespace,
  shardsKnownTo,
} from '../../common/deployment/shard-names.ts';
import { NotRunningError } from '../../common/errors/problem.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import { shardHealth } from '../status/shard-health.ts';
import type { ShardView, StatusView } from '../status/view.ts';
import type { Pod } from './objects.ts';

/**
 * The installation's shard count. It is the maximum over all pods, because old web pods keep using
 * all shards even after manifests with fewer shards are applied.
 */
export const shardsIn = (pods: readonly Pod[]): number =>
  Math.max(1, ...pods.map(({ spec }) => shardsKnownTo(spec)));

/** How many shards the installation has, including those that are being added. */
export const installedShards = async (kube: Kube): Promise<number> =>
  shardsIn(await kube.list('pods', labelSelector()));

/**
 * For an additional shard's namespace, returns the installation's main namespace. Otherwise returns
 * an empty string.
 */
export const parentOf = async (kube: Kube): Promise<string> =>
  (await kube.find('deployments', WORKLOADS.operator))?.metadata.labels?.[SHARD_OF_LABEL] ?? '';

/**
 * The progress of adding shards: how many are fully added, and what the maintenance reconciler is
 * still waiting for.
 */
async function shardProgress(
  kube: Kube,
  count: number,
): Promise<{ joined: number; pending: string }> {
  const { data = {} } = (await kube.find('configMaps', SHARDS_CONFIG_MAP)) ?? {};
  const joined = furtherShards(count).findLast((shard) => joinedKey(shard + 1) in data) ?? 0;
  return { joined: joined + 1, pending: data[pendingKey(count)] ?? '' };
}

const healthOf = (status: StatusView | Error, shard: number): ReturnType<typeof shardHealth> => {
  if (!(status instanceof Error)) return shardHealth(status, shard);
  const stopped = shardHealth();
  return status instanceof NotRunningError ? stopped : { ...stopped, problems: [status.message] };
};

/**
 * Summarizes the health of each shard, and whether the shard is fully added.
 * @param statuses the status of each shard's namespace, or the error from reading that status
 */
export async function shardViews(
  kube: Kube,
  statuses: readonly (StatusView | Error)[],
): Promise<readonly ShardView[]> {
  const count = statuses.length;
  const { joined, pending } = await shardProgress(kube, count).catch((error: Error) => ({
    joined: count,
    pending: error.message,
  }));
  return statuses.map((status, shard) => {
    const { problems, ...health } = healthOf(status, shard);
    // While shards are being added, `pending` says what the operation is waiting for. Add the
    // message to only one shard's problems, so that the user sees it once.
    const own = shard === Math.min(joined, count - 1) && pending !== '' ? [pending] : [];
    const namespace = shardNamespace(kube.namespace, shard);
    return { shard, namespace, joined: shard < joined, ...health, problems: [...problems, ...own] };
  });
}
