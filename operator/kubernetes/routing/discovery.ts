import {
  MAX_REDIS_PODS,
  STATE_KEYS,
  redisAddresses,
} from '../../../common/deployment/kubernetes.ts';
import type { Api, Paths } from '../../../common/kubernetes-client/api.ts';
import type { Pods } from '../pods.ts';
import type { Entries, State } from '../state.ts';
import { replicasOf, type RedisSets } from '../workloads/counts.ts';

/**
 * An annotation that is updated on the web pods when the Redis addresses change. That makes kubelet
 * refresh their ConfigMap volume at once, instead of within a minute.
 */
const CHANGED_AT = 'holdfast/redis-changed-at';

/**
 * Returns the address lists of Redis servers and Sentinels that differ from the recorded lists. On
 * a scale-down, addresses are removed at once, so that clients leave those pods. On a scale-up,
 * addresses are added only when the new pods are ready.
 */
export function changedLists(namespace: string, sets: RedisSets, recorded: Entries): Entries {
  const changed = (['redis', 'sentinel'] as const).flatMap((name) => {
    const count = Math.min(replicasOf(sets[name]), MAX_REDIS_PODS);
    const old = recorded[STATE_KEYS[name]];
    const list = redisAddresses(namespace, name, count);
    const isGrowing = old !== undefined && count > old.split(',').length;
    const isEarly = isGrowing && (sets[name].status?.readyReplicas ?? 0) < count;
    return count === 0 || list === old || isEarly ? [] : [[STATE_KEYS[name], list] as const];
  });
  return Object.fromEntries(changed);
}

interface Dependencies {
  readonly api: Api;
  readonly paths: Paths;
  readonly namespace: string;
  readonly pods: Pods;
  readonly state: State;
}

/** Publishes the current Redis servers and Sentinels to the web pods. @throws ApiError */
export async function publishRedis(
  { api, paths, namespace, pods, state }: Dependencies,
  sets: RedisSets,
  recorded: Entries,
): Promise<void> {
  const lists = changedLists(namespace, sets, recorded);
  if (Object.keys(lists).length === 0) return;
  await state.write(lists);
  const body = { metadata: { annotations: { [CHANGED_AT]: new Date().toISOString() } } };
  // Ignore failed patches: the pod still gets the new Redis addresses with kubelet's next periodic
  // sync.
  await Promise.allSettled(
    pods
      .all('web')
      .map(({ metadata }) => api.call({ verb: 'patch', path: paths.pods(metadata.name), body })),
  );
}
