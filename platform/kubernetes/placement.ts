import type { V1Taint, V1Toleration } from '@kubernetes/client-node';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import type { PlacementWarning } from '../status/view.ts';
import { has, podsOf, type Node, type NodeChoice, type Pod } from './objects.ts';

/* Determines which nodes can run a pod, and which members share a failure domain. */

const tolerates = ({ key, operator, value = '', effect }: V1Toleration, taint: V1Taint): boolean =>
  (effect ?? taint.effect) === taint.effect &&
  (key ?? taint.key) === taint.key &&
  (operator === 'Exists' || value === (taint.value ?? ''));

/** The first taint of a node that prevents the pod from being scheduled there. */
export const blockingTaint = (
  taints: readonly V1Taint[] | undefined,
  { tolerations = [] }: NodeChoice,
): V1Taint | undefined =>
  taints?.find(
    (one) => one.effect !== 'PreferNoSchedule' && !tolerations.some((own) => tolerates(own, one)),
  );

export const usableFor = (pod: NodeChoice, nodes: readonly Node[]): readonly Node[] =>
  nodes.filter(
    (node) =>
      has(node, 'Ready') &&
      node.spec.unschedulable !== true &&
      blockingTaint(node.spec.taints, pod) === undefined &&
      Object.entries(pod.nodeSelector ?? {}).every(
        ([key, value]) => node.metadata.labels?.[key] === value,
      ),
  );

/** Groups the members by `valueOf`, and returns the groups with more than one member. */
const sharing = (
  members: readonly Pod[],
  valueOf: (pod: Pod) => string | undefined,
): readonly (readonly [string, readonly Pod[]])[] =>
  [...Map.groupBy(members, valueOf)].flatMap(([value, pods]) =>
    value === undefined || pods.length < 2 ? [] : [[value, pods] as const],
  );

/**
 * Warns about MySQL members that share a node or a zone. Members that share a node are not reported
 * again for its zone.
 * @param zones the zone of each node, keyed by node name. Nodes with an unknown zone are omitted.
 */
export function placementWarnings(
  pods: readonly Pod[],
  zones: ReadonlyMap<string, string>,
): readonly PlacementWarning[] {
  const all = podsOf(pods, WORKLOADS.mysql);
  const warning = (
    kind: 'node' | 'zone',
    name: string,
    together: readonly Pod[],
  ): PlacementWarning => {
    const members = together.map(({ metadata }) => metadata.name);
    return {
      code: kind === 'node' ? 'MEMBERS_SHARE_NODE' : 'MEMBERS_SHARE_ZONE',
      members,
      reason: `${new Intl.ListFormat('en').format(members)} share the ${kind} ${name}, whose loss stops writes.`,
      remedy: `Provide a schedulable ${kind} for each member, then see "Move a member" in docs/guides/kubernetes.md.`,
    };
  };
  return [
    ...sharing(all, ({ spec }) => spec.nodeName).map((group) => warning('node', ...group)),
    ...sharing(all, ({ spec }) => zones.get(spec.nodeName ?? ''))
      .filter(([, together]) => new Set(together.map(({ spec }) => spec.nodeName)).size > 1)
      .map((group) => warning('zone', ...group)),
  ];
}
