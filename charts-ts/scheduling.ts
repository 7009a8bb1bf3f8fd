import type {
  V1Affinity,
  V1PodSpec,
  V1Toleration,
  V1TopologySpreadConstraint,
  V1WeightedPodAffinityTerm,
} from '@kubernetes/client-node';
import { isOpenToNodes } from '../common/config/sections/api.ts';
import type { Settings } from '../common/config/settings.ts';
import {
  ARCHITECTURE_LABEL,
  COUNTS,
  EDGE_NODE_LABEL,
  LABELS,
  PRIVATE_NODE_LABEL,
  ZONE_LABEL,
  type Workload,
} from '../common/deployment/kubernetes.ts';
import { selectorOf } from './objects.ts';

/* Pod placement for each workload. docs/guides/platforms.md describes it for users. */

const NODE = 'kubernetes.io/hostname';

/** The stateless workloads. Their old and new pods can overlap during a rollout. */
const DEPLOYMENTS: readonly Workload[] = ['web', 'edge', 'operator', 'maintenance'];

/** The workloads that have a single pod, so there is nothing to spread. */
const SINGLE: readonly Workload[] = ['backup', 'maintenance'];

/**
 * Whether the workload is pinned to the edge nodes. Each node that exposes the NodePort needs its
 * own nginx pod.
 */
const isOnEdgeNodes = ({ edge }: Settings, workload: Workload): boolean =>
  workload === 'edge' && edge.service === 'NodePort';

/**
 * Returns the topology key (node or zone) across which the pods must be spread, if any. At most one
 * key is mandatory, because requiring both could be unsatisfiable when zones differ in size.
 */
function requiredTopology(settings: Settings, workload: Workload): string | undefined {
  // Redis has no mandatory spread: after scaling, leftover volumes can pin two of its pods to one
  // node, and one of them would stay Pending.
  // Readers may outnumber their nodes, and have such volumes too.
  if (workload === 'redis' || workload === 'reader') return undefined;
  // A mandatory zone spread excludes all nodes without a zone label, so it cannot be the default.
  const needsZones = settings.scheduling.zones === 'required' && !isOnEdgeNodes(settings, workload);
  return needsZones ? ZONE_LABEL : NODE;
}

function spread(settings: Settings, workload: Workload): V1TopologySpreadConstraint[] {
  const required = requiredTopology(settings, workload);
  return [NODE, ZONE_LABEL].map((topologyKey) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable: topologyKey === required ? 'DoNotSchedule' : 'ScheduleAnyway',
    // For nginx, count tainted nodes when computing the spread. A pod evicted from a cordoned node
    // then stays Pending until that node returns, instead of moving permanently to another node.
    nodeTaintsPolicy: isOnEdgeNodes(settings, workload) ? 'Ignore' : 'Honor',
    labelSelector: { matchLabels: selectorOf(workload) },
    // In a rollout, old and new pods are spread separately.
    ...(DEPLOYMENTS.includes(workload) && { matchLabelKeys: ['pod-template-hash'] }),
    ...(workload === 'mysql' && topologyKey === ZONE_LABEL && required === ZONE_LABEL
      ? { minDomains: COUNTS.mysql }
      : {}),
  }));
}

const awayFrom = (
  matchLabels: Record<string, string>,
  topologyKey: string,
): V1WeightedPodAffinityTerm => ({
  weight: 100,
  podAffinityTerm: { topologyKey, labelSelector: { matchLabels } },
});

/**
 * Anti-affinity terms that keep gateways off the nodes of MySQL members where possible. If such a
 * node fails, only a gateway on another node can keep client connections open. The primary's node
 * matches both terms, so the scheduler avoids that node most.
 */
const AWAY_FROM_MEMBERS = [
  awayFrom(selectorOf('mysql'), NODE),
  awayFrom({ ...selectorOf('mysql'), [LABELS.role]: 'primary' }, NODE),
];

/** Restricts pods to the edge nodes, which expose the NodePort to clients. */
export const ON_EDGE_NODES: V1Affinity = {
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [
        {
          matchExpressions: [
            { key: EDGE_NODE_LABEL.key, operator: 'In', values: [EDGE_NODE_LABEL.value] },
          ],
        },
      ],
    },
  },
};

/**
 * Keeps the pods that run CLONE on one CPU architecture, that of the first member to be scheduled.
 * CLONE refuses a donor with another one (error 3866).
 */
function oneArchitecture(settings: Settings, workload: Workload): Pick<V1Affinity, 'podAffinity'> {
  const isSelected = nodesFor(settings, workload).nodeSelector?.[ARCHITECTURE_LABEL] !== undefined;
  if (isSelected || !['mysql', 'backup', 'reader'].includes(workload)) return {};
  const labelSelector = { matchLabels: selectorOf('mysql') };
  const term = { topologyKey: ARCHITECTURE_LABEL, labelSelector };
  return { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
}

/**
 * Adds pod anti-affinity, because a preferred topology spread alone does not keep pods apart. When
 * the scheduler scores a node, the spread is worth 200 points, which free resources and cached
 * images (up to 300) can outweigh. Anti-affinity adds another 200 in favor of spreading.
 * Deployments get no anti-affinity, because during a rollout their new pods would also avoid the
 * pods being replaced.
 */
function affinityOf(settings: Settings, workload: Workload): Omit<V1Affinity, 'podAffinity'> {
  if (isOnEdgeNodes(settings, workload)) return ON_EDGE_NODES;
  if (DEPLOYMENTS.includes(workload) || SINGLE.includes(workload)) return {};
  const preferredDuringSchedulingIgnoredDuringExecution = [
    ...(workload === 'gateway' || workload === 'reader' ? AWAY_FROM_MEMBERS : []),
    ...(workload === 'redis' ? [awayFrom(selectorOf(workload), NODE)] : []),
    awayFrom(selectorOf(workload), ZONE_LABEL),
  ];
  return { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution } };
}

/**
 * Stateless pods are evicted from an unreachable node after 10 s, instead of the default five
 * minutes.
 */
const LEAVE_SOON: V1Toleration[] = [
  'node.kubernetes.io/unreachable',
  'node.kubernetes.io/not-ready',
].map((key) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 10 }));

/**
 * The name of a workload's PriorityClass. The name includes the namespace, because PriorityClasses
 * are cluster-scoped.
 */
export const priorityOf = (settings: Settings, workload: Workload): string =>
  `${settings.namespace}-${workload === 'mysql' || workload === 'operator' ? 'data' : 'service'}`;

/**
 * What a workload adds to the rules for all pods. The backup pod needs the members' architecture,
 * which only their nodes may have. It does not take the rest of their selector, which could exclude
 * the node of its volume.
 */
function furtherRules(
  { scheduling: { mysql, readers } }: Settings,
  workload: Workload,
): Settings['scheduling']['mysql'] {
  if (workload === 'mysql') return mysql;
  const shared = Object.entries(mysql.nodeSelector).filter(([key]) => key === ARCHITECTURE_LABEL);
  const nodeSelector = Object.fromEntries(shared);
  if (workload === 'backup') return { nodeSelector, tolerations: mysql.tolerations };
  if (workload !== 'reader') return { nodeSelector: {}, tolerations: [] };
  return { ...readers, nodeSelector: { ...nodeSelector, ...readers.nodeSelector } };
}

/**
 * The configured node selector, tolerations and priority class of a workload's pods.
 * @param own tolerations to list first, because Kubernetes uses the first one that matches a taint
 */
export function nodesFor(
  settings: Settings,
  workload: Workload,
  own: readonly V1Toleration[] = [],
): Pick<V1PodSpec, 'nodeSelector' | 'tolerations' | 'priorityClassName'> {
  const { scheduling, create } = settings;
  const more = furtherRules(settings, workload);
  // The NodePort and the virtual IP accept connections only on nodes that run nginx.
  const isPrivate = workload === 'edge' && isOpenToNodes(settings);
  const nodeSelector = {
    ...scheduling.nodeSelector,
    ...more.nodeSelector,
    ...(isPrivate && { [PRIVATE_NODE_LABEL.key]: PRIVATE_NODE_LABEL.value }),
  };
  const tolerations = [...own, ...scheduling.tolerations, ...more.tolerations];
  const priorityClassName =
    scheduling.priorityClass || (create.priorityClasses ? priorityOf(settings, workload) : '');
  return {
    ...(Object.keys(nodeSelector).length > 0 && { nodeSelector }),
    ...(tolerations.length > 0 && { tolerations }),
    ...(priorityClassName !== '' && { priorityClassName }),
  };
}

/** All fields of a pod that the scheduler reads. */
export function placementOf(
  settings: Settings,
  workload: Workload,
): ReturnType<typeof nodesFor> & Pick<V1PodSpec, 'affinity' | 'topologySpreadConstraints'> {
  const nodes = nodesFor(settings, workload, DEPLOYMENTS.includes(workload) ? LEAVE_SOON : []);
  const affinity = { ...oneArchitecture(settings, workload), ...affinityOf(settings, workload) };
  return {
    ...nodes,
    ...(Object.keys(affinity).length > 0 && { affinity }),
    ...(!SINGLE.includes(workload) && { topologySpreadConstraints: spread(settings, workload) }),
  };
}
