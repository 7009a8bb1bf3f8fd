import type {
  V1Affinity,
  V1PodSpec,
  V1Toleration,
  V1TopologySpreadConstraint,
  V1WeightedPodAffinityTerm,
} from '@kubernetes/client-node';
import {
  COUNTS,
  EDGE_NODE_LABEL,
  LABELS,
  ZONE_LABEL,
  type Workload,
} from '../common/deployment/kubernetes.ts';
import type { Settings } from '../config/settings.ts';
import { selectorOf } from './objects.ts';

/* On which nodes the pods of each workload run. docs/guides/scheduling.md describes it for users. */

const NODE = 'kubernetes.io/hostname';

/** Their pods have no data, and a rollout starts new ones before old ones end. */
const DEPLOYMENTS: readonly Workload[] = ['web', 'edge', 'operator', 'maintenance'];

/** Each node with a port for clients has an edge of its own, which must not move to another one. */
const isOnEdgeNodes = ({ edge }: Settings, workload: Workload): boolean =>
  workload === 'edge' && edge.service === 'NodePort';

/** At most one topology is required. Both could not be met where zones differ in size. */
function requiredTopology(settings: Settings, workload: Workload): string | undefined {
  // After scaling, unused claims can pin two of its pods to one node. One would stay Pending.
  if (workload === 'redis') return undefined;
  // A required zone excludes all nodes without the label, so it cannot be the default.
  const needsZones = settings.scheduling.zones === 'required' && !isOnEdgeNodes(settings, workload);
  return needsZones ? ZONE_LABEL : NODE;
}

function spread(settings: Settings, workload: Workload): V1TopologySpreadConstraint[] {
  const required = requiredTopology(settings, workload);
  return [NODE, ZONE_LABEL].map((topologyKey) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable: topologyKey === required ? 'DoNotSchedule' : 'ScheduleAnyway',
    // While its node is cordoned, an edge waits instead of moving to another one for good.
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

/** A gateway hides the loss of a member's node only from another node. The weights add up. */
const AWAY_FROM_MEMBERS = [
  awayFrom(selectorOf('mysql'), NODE),
  awayFrom({ ...selectorOf('mysql'), [LABELS.role]: 'primary' }, NODE),
];

/** Only on the nodes that have a port for clients. */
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
 * The scheduler gives a preferred spread 200 points, and free resources and cached images up to 300.
 * Anti-affinity adds 200. Deployments have none, because it would count the pods that they replace.
 */
function affinityOf(settings: Settings, workload: Workload): Pick<V1PodSpec, 'affinity'> {
  if (isOnEdgeNodes(settings, workload)) return { affinity: ON_EDGE_NODES };
  if (DEPLOYMENTS.includes(workload)) return {};
  const preferredDuringSchedulingIgnoredDuringExecution = [
    ...(workload === 'gateway' ? AWAY_FROM_MEMBERS : []),
    ...(workload === 'redis' ? [awayFrom(selectorOf(workload), NODE)] : []),
    awayFrom(selectorOf(workload), ZONE_LABEL),
  ];
  return { affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution } } };
}

/** Pods without data leave a node that does not answer after 10 s, instead of five minutes. */
const LEAVE_SOON: V1Toleration[] = [
  'node.kubernetes.io/unreachable',
  'node.kubernetes.io/not-ready',
].map((key) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 10 }));

/** Our PriorityClass for a workload. They are cluster-scoped, so they have the namespace's name. */
export const priorityOf = (settings: Settings, workload: Workload): string =>
  `${settings.namespace}-${workload === 'mysql' || workload === 'operator' ? 'data' : 'service'}`;

/**
 * What the settings say about the nodes and the priority of a workload's pods.
 * @param own tolerations that come first: Kubernetes uses the first one that matches a taint
 */
export function nodesFor(
  settings: Settings,
  workload: Workload,
  own: readonly V1Toleration[] = [],
): Pick<V1PodSpec, 'nodeSelector' | 'tolerations' | 'priorityClassName'> {
  const { scheduling, create } = settings;
  const more = workload === 'mysql' ? scheduling.mysql : { nodeSelector: {}, tolerations: [] };
  const nodeSelector = { ...scheduling.nodeSelector, ...more.nodeSelector };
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
  // These have only one pod.
  if (workload === 'backup' || workload === 'maintenance') return nodes;
  return {
    ...nodes,
    ...affinityOf(settings, workload),
    topologySpreadConstraints: spread(settings, workload),
  };
}
