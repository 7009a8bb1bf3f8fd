import type { V1Node, V1PodSpec } from '@kubernetes/client-node';
import {
  ARCHITECTURE_LABEL,
  COUNTS,
  EDGE_NODE_LABEL,
  PRIVATE_NODE_LABEL,
  WORKLOADS,
  ZONE_LABEL,
} from '../../../common/deployment/kubernetes.ts';
import { error, ok, orOk, warning, type Finding } from '../../doctor/finding.ts';
import { has } from '../objects.ts';
import { blockingTaint } from '../placement.ts';
import { listed, nameOf, replicasOf, type Workload } from './objects.ts';

/**
 * The labels that a pod's node must have. Only the `In` operator is handled, because our manifests
 * use no other.
 */
const requiredLabels = ({
  nodeSelector = {},
  affinity,
}: V1PodSpec): readonly (readonly [string, readonly string[]])[] => [
  ...Object.entries(nodeSelector).map(([key, value]) => [key, [value]] as const),
  ...(
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms[0]
      ?.matchExpressions ?? []
  )
    .filter(({ operator }) => operator === 'In')
    .map(({ key, values = [] }) => [key, values] as const),
];

const requiresZone = ({ topologySpreadConstraints = [] }: V1PodSpec): boolean =>
  topologySpreadConstraints.some(
    (one) => one.topologyKey === ZONE_LABEL && one.whenUnsatisfiable === 'DoNotSchedule',
  );

const zoneOf = ({ metadata }: V1Node): string | undefined => metadata?.labels?.[ZONE_LABEL];

/** Why the scheduler excludes a node, apart from its resources; undefined when it does not. */
function whyExcluded(node: V1Node, pod: V1PodSpec): string | undefined {
  if (!has(node, 'Ready')) return 'not ready';
  if (node.spec?.unschedulable === true) return 'cordoned';
  const taint = blockingTaint(node.spec?.taints, pod);
  if (taint !== undefined) return `with the taint ${taint.key}`;
  const labels = node.metadata?.labels ?? {};
  const lacking = requiredLabels(pod).find(
    ([key, values]) => !values.some((value) => value === labels[key]),
  );
  if (lacking !== undefined) return `without the label ${lacking[0]}=${listed(lacking[1])}`;
  return requiresZone(pod) && zoneOf(node) === undefined
    ? `without the label ${ZONE_LABEL}`
    : undefined;
}

/** The nodes on which a workload's pods may run. */
export const nodesFor = ({ spec }: Workload, nodes: readonly V1Node[]): readonly V1Node[] =>
  nodes.filter((node) => whyExcluded(node, spec.template.spec) === undefined);

function edgeRemedy(pod: V1PodSpec, nodes: readonly V1Node[], wanted: number): string {
  const { key, value } = PRIVATE_NODE_LABEL;
  const isPrivate = ({ metadata }: V1Node): boolean => metadata?.labels?.[key] === value;
  if (pod.nodeSelector?.[key] !== undefined && !nodes.some(isPrivate))
    return `Set api.auth, because an API without tokens is not published on a NodePort, or set edge.service=ClusterIP. On kind, run kubectl label nodes --all ${key}=${value} instead.`;
  return `Run kubectl label node NODE ${EDGE_NODE_LABEL.key}=${EDGE_NODE_LABEL.value} for ${wanted} schedulable nodes, or choose another edge.service.`;
}

function shortage(workload: Workload, nodes: readonly V1Node[]): readonly Finding[] {
  const name = nameOf(workload);
  const pod = workload.spec.template.spec;
  const isOnEdgeNodes = requiredLabels(pod).some(([key]) => key === EDGE_NODE_LABEL.key);
  const usable = nodesFor(workload, nodes).length;
  const wanted = name === WORKLOADS.mysql || isOnEdgeNodes ? replicasOf(workload) : 1;
  if (usable >= wanted) return [];
  const reasons = Map.groupBy(
    nodes.flatMap((node) => whyExcluded(node, pod) ?? []),
    (why) => why,
  );
  const excluded = listed([...reasons].map(([why, { length }]) => `${length} ${why}`));
  const effect =
    usable === 0 ? 'so its pods stay Pending' : `so its ${wanted} pods cannot each have their own`;
  const cause = `${name} can run on ${usable} of ${nodes.length} nodes, ${effect}.${excluded === '' ? '' : ` Excluded: ${excluded}.`}`;
  const section = name === WORKLOADS.mysql ? ', and the same under scheduling.mysql' : '';
  const remedy = isOnEdgeNodes
    ? edgeRemedy(pod, nodes, wanted)
    : `Add or uncordon nodes, or change scheduling.nodeSelector and scheduling.tolerations${section}.`;
  return [(usable === 0 ? error : warning)('nodes', cause, remedy)];
}

/** An image that `docker build` has made runs on only one architecture. */
function mixedArchitectures(
  workloads: readonly Workload[],
  nodes: readonly V1Node[],
): readonly Finding[] {
  const usable = workloads.flatMap((workload) => nodesFor(workload, nodes));
  const found = new Set(
    usable.flatMap((node) => node.metadata?.labels?.[ARCHITECTURE_LABEL] ?? []),
  );
  if (found.size < 2) return [];
  return [
    warning(
      'nodes',
      `The nodes have several CPU architectures (${listed(found)}). Pods crash where holdfast's image was not built for theirs, and the members must all fit on one.`,
      `Set scheduling.nodeSelector=${ARCHITECTURE_LABEL}=ARCHITECTURE to that of the image.`,
    ),
  ];
}

export const checkNodes = (
  workloads: readonly Workload[],
  nodes: readonly V1Node[],
): readonly Finding[] =>
  orOk(
    [
      ...workloads.flatMap((workload) => shortage(workload, nodes)),
      ...mixedArchitectures(workloads, nodes),
    ],
    'nodes',
    'Each member can have its own node, and every workload has a schedulable one.',
  );

export function checkZones(mysql: Workload, nodes: readonly V1Node[]): Finding {
  const zones = new Set(nodesFor(mysql, nodes).flatMap((node) => zoneOf(node) ?? []));
  const found = `The nodes for MySQL are in ${zones.size} ${zones.size === 1 ? 'zone' : 'zones'}`;
  if (zones.size >= COUNTS.mysql) return ok('zones', `${found}: ${listed(zones)}.`);
  const add = `Add nodes in ${COUNTS.mysql} zones, with the label ${ZONE_LABEL}`;
  if (requiresZone(mysql.spec.template.spec)) {
    const cause = `${found}, and scheduling.zones=required needs ${COUNTS.mysql}. Members stay Pending.`;
    return error('zones', cause, `${add}, or set scheduling.zones=preferred.`);
  }
  if (zones.size === 0) return ok('zones', 'The nodes for MySQL have no zone labels.');
  return warning(
    'zones',
    `${found} (${listed(zones)}), so the loss of one zone can stop writes.`,
    `${add}.`,
  );
}
