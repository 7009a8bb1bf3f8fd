import type {
  V1ContainerStatus,
  V1Deployment,
  V1Node,
  V1Pod,
  V1PodSpec,
  V1StatefulSet,
} from '@kubernetes/client-node';
import { LABELS } from '../../common/deployment/kubernetes.ts';
import type { Pod, Stored } from '../../common/kubernetes-client/resources.ts';

export type { Pod };
export type Node = Stored<V1Node>;
export type WorkloadObject = Stored<V1Deployment> | Stored<V1StatefulSet>;

/** The pod fields that the `scheduling` settings control. */
export type NodeChoice = Pick<V1PodSpec, 'nodeSelector' | 'tolerations'>;

/** The state of a cluster at one point in time, as a drill observes it. */
export interface Snapshot {
  /** The pods in the installation's namespace. */
  readonly pods: readonly Pod[];
  readonly workloads: readonly WorkloadObject[];
  readonly nodes: readonly Node[];
}

/** Whether a pod or node has the given status condition set to True. */
export const has = ({ status }: Pick<V1Pod | V1Node, 'status'>, type: string): boolean =>
  status?.conditions?.some((one) => one.type === type && one.status === 'True') ?? false;

export const componentOf = ({ metadata }: Pod): string => metadata.labels?.[LABELS.component] ?? '';

/** Whether the pod is in a terminal phase. */
export const isOver = ({ status }: Pod): boolean =>
  status.phase === 'Succeeded' || status.phase === 'Failed';

export const isEnding = ({ metadata }: Pod): boolean => metadata.deletionTimestamp !== undefined;

/** How a container's current run ended, or else its previous one. */
export const lastExitOf = ({ state, lastState }: V1ContainerStatus) =>
  state?.terminated ?? lastState?.terminated;

export const wasOomKilled = (container: V1ContainerStatus): boolean =>
  lastExitOf(container)?.reason === 'OOMKilled';

/** The statuses of a pod's init containers and containers. */
export const containersOf = ({ status }: Pod): readonly V1ContainerStatus[] => [
  ...(status.initContainerStatuses ?? []),
  ...(status.containerStatuses ?? []),
];

/** A one-word summary of the pod's state. */
export const stateOf = (pod: Pod): string => {
  if (isEnding(pod)) return 'ending';
  return has(pod, 'Ready') ? 'running' : 'starting';
};

/** The pods of one component that are neither terminating nor terminated, sorted by name. */
export const podsOf = (pods: readonly Pod[], component: string): readonly Pod[] =>
  pods
    .filter((pod) => componentOf(pod) === component && !isOver(pod) && !isEnding(pod))
    .toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name));

/**
 * A fingerprint of a pod's container IDs and restart counts. It changes whenever a container
 * restarts.
 */
export const startsOf = ({ metadata, status }: Pod): string =>
  [
    metadata.uid,
    ...(status.containerStatuses ?? [])
      .map((one) => `${one.name} ${one.containerID ?? ''} ${one.restartCount}`)
      .sort(),
  ].join(', ');

/** The values of a Secret, which Kubernetes keeps in base64. */
export const secretValues = (
  data: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
  );
