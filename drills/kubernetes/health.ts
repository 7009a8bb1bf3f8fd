import { LABELS, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import type { OperatorView } from '../../operator/view.ts';
import {
  has,
  isOver,
  type Node,
  type Pod,
  type Snapshot,
  type WorkloadObject,
} from '../../platform/kubernetes/objects.ts';
import { problemsOfMembers } from '../stack/health.ts';

/** Workloads that the settings can leave out. */
const OPTIONAL = new Set<string>([
  WORKLOADS.backup,
  WORKLOADS.gateway,
  WORKLOADS.maintenance,
  WORKLOADS.reader,
]);
/** Workloads that a database-only installation lacks. */
const API = new Set<string>([WORKLOADS.edge, WORKLOADS.web, WORKLOADS.redis, WORKLOADS.sentinel]);

/**
 * Lists the health problems of a stack on Kubernetes, a few words each. In a healthy stack every
 * node is schedulable, every workload has all its pods, no pod is terminating, and the operator
 * reports all members as healthy.
 */
export const problemsOfCluster = (
  { nodes, pods, workloads }: Snapshot,
  operator: OperatorView | null,
  members: readonly string[],
  hasApi = true,
): readonly string[] => [
  ...nodes.flatMap((node) => problemOfNode(node) ?? []),
  ...Object.values(WORKLOADS)
    .filter((name) => hasApi || !API.has(name))
    .flatMap((name) => problemsOfWorkload(name, workloads)),
  ...pods.filter((pod) => !isOver(pod)).flatMap((pod) => problemOfPod(pod) ?? []),
  ...(operator === null
    ? ['no operator holds the leader lease']
    : problemsOfMembers(operator, members)),
];

function problemOfNode(node: Node): string | undefined {
  if (!has(node, 'Ready')) return `${node.metadata.name} is not ready`;
  return node.spec.unschedulable === true ? `${node.metadata.name} is unschedulable` : undefined;
}

function problemsOfWorkload(name: string, workloads: readonly WorkloadObject[]): readonly string[] {
  const found = workloads.find((one) => one.metadata.name === name);
  if (found === undefined) return OPTIONAL.has(name) ? [] : [`the workload ${name} does not exist`];
  const {
    metadata,
    spec: { replicas: wanted = 1 },
    status,
  } = found;
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0)) {
    return [`${name} has a pending rollout`];
  }
  const counts = {
    there: status.replicas,
    'up to date': status.updatedReplicas,
    ready: status.readyReplicas,
  };
  return Object.entries(counts)
    .filter(([, count = 0]) => count !== wanted)
    .map(([what, count = 0]) => `${count} of ${wanted} ${name} pods are ${what}`);
}

function problemOfPod(pod: Pod): string | undefined {
  const { name, labels, deletionTimestamp } = pod.metadata;
  if (deletionTimestamp !== undefined) return `${name} is terminating`;
  if (!has(pod, 'Ready')) {
    const reasons = (pod.status.containerStatuses ?? []).flatMap(
      ({ state }) => state?.waiting?.reason ?? state?.terminated?.reason ?? [],
    );
    return `${name} is not ready${reasons.length === 0 ? '' : ` (${reasons.join(', ')})`}`;
  }
  return labels?.[LABELS.inService] === 'no' ? `${name} is withdrawn from service` : undefined;
}
