import { TIERS, type Counts, type Tier } from '../../../common/config/sections/counts.ts';
import { needsApi } from '../../../common/deployment/database-only.ts';
import {
  ANNOTATIONS,
  SCALED,
  STATE_CONFIG_MAP,
  STATE_KEYS,
  generationsOf,
} from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Pod } from '../../../common/kubernetes-client/resources.ts';
import {
  changedSetting,
  replicasOf,
  settingKey,
} from '../../../operator/kubernetes/workloads/counts.ts';
import type { ObservedTier, Replica, Tiers } from '../../maintenance/scale/tiers.ts';
import { listPods } from '../access/in-pods.ts';
import { componentOf, has, isEnding } from '../objects.ts';

/** How long a pod may be unschedulable before scaling fails. */
const SCHEDULING_MS = 60_000;
/** An annotation that makes a ReplicaSet delete this pod first when it scales down. */
const DELETE_FIRST = { 'controller.kubernetes.io/pod-deletion-cost': '-1' };

export const resourceOf = (tier: Tier): 'deployments' | 'statefulSets' =>
  SCALED[tier] === 'deployment' ? 'deployments' : 'statefulSets';

/**
 * Scales the API, nginx, Redis, Sentinel and reader workloads by setting their replica counts, like
 * `kubectl scale`. This code does not reconfigure the clients of those workloads; the operator and
 * the pods' lifecycle hooks do.
 */
export const kubernetesTiers = (kube: Kube): Tiers => ({
  check: (counts) => check(kube, counts),
  observe: (tier) => observe(kube, tier),
  async setCount({ tier, count, surplus }, report) {
    for (const name of surplus) {
      await kube.patch('pods', name, { metadata: { annotations: DELETE_FIRST } });
      report(`${tier}: removing ${name}`);
    }
    await kube.patch(resourceOf(tier), `${tier}/scale`, { spec: { replicas: count } });
  },
  settings: {
    async changed() {
      const state = await kube.find('configMaps', STATE_CONFIG_MAP);
      const counts: Partial<Record<Tier, number>> = {};
      for (const tier of TIERS) {
        const workload = await kube.find(resourceOf(tier), tier);
        const count = workload && changedSetting(workload, state?.data ?? {});
        if (count !== undefined) counts[tier] = count;
      }
      return counts;
    },
    async acknowledge(tier, count) {
      await kube.patch('configMaps', STATE_CONFIG_MAP, {
        data: { [settingKey(tier)]: String(count) },
      });
    },
  },
});

/** Only the manifests have the readers' volume size, NetworkPolicies and account. */
const noReaders = (): Problem =>
  new Problem(
    'Cannot scale reader: this installation has no StatefulSet for readers. Set readers.replicas to 1 or more, and apply the settings first.',
    { code: 'OPERATION_REFUSED' },
  );

async function check(kube: Kube, counts: Partial<Counts>): Promise<void> {
  for (const tier of TIERS.filter((one) => one in counts)) {
    const workload = await kube.find(resourceOf(tier), tier);
    if (workload === undefined) throw tier === 'reader' ? noReaders() : needsApi('holdfast scale');
    if (workload.metadata.annotations?.[ANNOTATIONS.initialReplicas] !== '0') continue;
    throw new Problem(
      'Cannot scale sentinel: this Redis topology has no Sentinels. Set redis.layer to sentinel first.',
      { code: 'OPERATION_REFUSED' },
    );
  }
}

async function observe(kube: Kube, tier: Tier): Promise<ObservedTier> {
  const workload = await kube.get(resourceOf(tier), tier);
  // The pods are sorted by name. That is also their ordinal order, because a StatefulSet here has
  // at most nine.
  const replicas = (await listPods(kube, tier)).map(replicaOf);
  const count = replicasOf(workload);
  if (tier === 'reader') return { count, replicas, isOrdered: true };
  if (tier === 'redis' || tier === 'sentinel')
    return { count, replicas, isOrdered: true, pending: await pendingOperator(kube, tier, count) };
  const isRolling = workload.status.updatedReplicas !== workload.status.replicas;
  return {
    count,
    replicas,
    isOrdered: false,
    isPerNode: tier === 'edge' && (await kube.get('services', tier)).spec.type === 'NodePort',
    pending: isRolling ? 'a rollout is in progress' : undefined,
  };
}

function replicaOf(pod: Pod): Replica {
  const own = { name: pod.metadata.name, node: pod.spec.nodeName };
  if (isEnding(pod)) return { ...own, state: 'stopping' };
  const isRunningReader = componentOf(pod) === 'reader' && pod.status.phase === 'Running';
  if (has(pod, 'Ready') || isRunningReader) return { ...own, state: 'ready' };
  const verdict = pod.status.conditions?.find(({ reason }) => reason === 'Unschedulable');
  const since = new Date(verdict?.lastTransitionTime ?? Date.now()).getTime();
  if (Date.now() - since < SCHEDULING_MS) return { ...own, state: 'starting' };
  const reason =
    `${own.name} cannot be scheduled. Add a node, lower the resource requests, or choose a ` +
    `smaller count. The scheduler reports: ${verdict?.message ?? ''}`;
  return { ...own, state: 'starting', failure: { reason, code: 'OPERATION_REFUSED' } };
}

async function pendingOperator(
  kube: Kube,
  tier: 'redis' | 'sentinel',
  count: number,
): Promise<string | undefined> {
  const { data = {} } = await kube.get('configMaps', STATE_CONFIG_MAP);
  if (data[STATE_KEYS[tier]]?.split(',').length !== count)
    return 'the operator has not published the new list';
  const redis = await kube.get('statefulSets', 'redis');
  const sentinel = await kube.get('statefulSets', 'sentinel');
  return replicasOf(sentinel) === 0 ||
    data[STATE_KEYS.reconciled] === generationsOf([redis, sentinel])
    ? undefined
    : 'the Sentinels have not updated their peers and their quorum';
}
