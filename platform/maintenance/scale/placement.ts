import type { Tier } from '../../../common/config/sections/counts.ts';
import { EDGE_NODE_LABEL } from '../../../common/deployment/kubernetes.ts';
import { quorumOf } from '../../../common/servers/redis/sentinel-group.ts';
import type { ObservedTier, Replica } from './tiers.ts';

/**
 * Returns an error message if this many Sentinels would lose their majority when one node fails.
 */
export function whyNotSentinels(count: number, nodes: number): string | undefined {
  const together = Math.ceil(count / nodes);
  // With fewer than three nodes, accept any Sentinel count. One node then always runs at least half
  // of the Sentinels, so no count would keep a majority if that node failed.
  if (nodes < 3 || count - together >= quorumOf(count)) return undefined;
  return (
    `sentinel=${count} is not highly available on ${nodes} nodes: one node would run ${together} ` +
    `Sentinels, and the others are no majority without it. Use sentinel=${count + 1}, or add a node.`
  );
}

/**
 * Returns an error message if too few nodes are labeled to run this many edge pods behind a
 * NodePort.
 * @param unlabeled the names of the nodes that could be labeled, if known
 */
export function whyNotEdges(
  count: number,
  labeled: number,
  unlabeled?: readonly string[],
): string | undefined {
  if (count <= labeled) return undefined;
  const label = `${EDGE_NODE_LABEL.key}=${EDGE_NODE_LABEL.value}`;
  const missing = count - labeled;
  const remedy =
    (unlabeled?.length ?? missing) >= missing
      ? `Run kubectl label node ${unlabeled?.slice(0, missing).join(' ') ?? 'NODE'} ${label}`
      : 'Add and label more nodes';
  return (
    `edge=${count} needs ${count} schedulable nodes with the label ${label}, and the cluster ` +
    `has ${labeled}: behind a NodePort, each nginx serves its own node. ${remedy}, or choose ` +
    'another edge.service.'
  );
}

/**
 * Returns an error message if the wanted replica count does not suit the number of nodes. Only
 * nodes that already run a replica are counted, because listing all nodes needs a cluster-wide
 * permission. A scale-up can therefore be checked only after its pods are scheduled.
 */
export function whyMisplaced(
  tier: Tier,
  { before, wanted }: { readonly before: number; readonly wanted: number },
  { replicas, count, isPerNode, pending }: ObservedTier,
): string | undefined {
  const placed = replicas.flatMap(({ node }) => node ?? []);
  if (count < wanted || placed.length !== count) return undefined;
  const nodes = new Set(placed).size;
  if (tier === 'sentinel') return whyNotSentinels(wanted, nodes);
  // Skip the one-nginx-per-node check during a rollout, when old and new pods share nodes.
  const isChecked = isPerNode === true && wanted > before && pending === undefined;
  return isChecked ? whyNotEdges(wanted, nodes) : undefined;
}

/**
 * Chooses the pods to remove in a scale-down, so that the remaining pods are spread over the nodes.
 * Kubernetes' own choice could leave all pods on one node, because it does not rank the pods again
 * after each removal. A tie removes the pod on the node whose name sorts last.
 */
export function surplusOf(replicas: readonly Replica[], count: number): readonly string[] {
  const { ready = [], starting = [] } = Object.groupBy(replicas, ({ state }) => state);
  const nodeOf = ({ node = '' }: Replica): string => node;
  const sorted = ready.toSorted((a, b) => nodeOf(a).localeCompare(nodeOf(b)));
  const ranked = [...Map.groupBy(sorted, nodeOf).values()]
    .flatMap((together) => together.map(({ name }, rank) => ({ name, rank })))
    .toSorted((a, b) => a.rank - b.rank);
  return [...ranked, ...starting].slice(count).map(({ name }) => name);
}
