import type {
  CoreV1Event,
  V1NetworkPolicy,
  V1ObjectMeta,
  V1PersistentVolumeClaim,
  V1PodSpec,
  V1Role,
  V1Service,
} from '@kubernetes/client-node';
import { ANNOTATIONS } from '../../../common/deployment/kubernetes.ts';

/* The Kubernetes objects that the checks read, either from the manifests or from the cluster. */

export interface KubernetesObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: V1ObjectMeta;
}

/** A Deployment or a StatefulSet. */
export interface Workload extends KubernetesObject {
  readonly spec: {
    readonly replicas?: number;
    readonly template: { readonly spec: V1PodSpec };
    readonly volumeClaimTemplates?: readonly V1PersistentVolumeClaim[];
  };
  readonly status?: {
    readonly replicas?: number;
    readonly conditions?: readonly { readonly reason?: string; readonly message?: string }[];
  };
}

/**
 * A pod, in any namespace, that uses a node's capacity. Includes the resource requests of each
 * container.
 */
export interface Tenant {
  readonly node: string;
  readonly namespace: string;
  readonly cpu: readonly string[];
  readonly memory: readonly string[];
}

export const nameOf = ({ metadata }: KubernetesObject): string => metadata?.name ?? '';

interface Kinds {
  readonly ClusterRole: V1Role;
  readonly Deployment: Workload;
  readonly NetworkPolicy: V1NetworkPolicy;
  readonly Role: V1Role;
  readonly Service: V1Service;
  readonly StatefulSet: Workload;
}

export const ofKind = <K extends keyof Kinds>(
  objects: readonly KubernetesObject[],
  ...kinds: readonly K[]
): readonly Kinds[K][] =>
  objects.filter((object): object is Kinds[K] => kinds.some((kind) => kind === object.kind));

/**
 * The desired replica count. The manifest of a scalable workload gives the count in an annotation
 * instead of `spec.replicas`.
 */
export const replicasOf = ({ spec, metadata }: Workload): number =>
  spec.replicas ?? Number(metadata?.annotations?.[ANNOTATIONS.initialReplicas] ?? 1);

/** The Deployments and StatefulSets that are not scaled to zero. */
export const workloadsIn = (objects: readonly KubernetesObject[]): readonly Workload[] =>
  ofKind(objects, 'Deployment', 'StatefulSet').filter((one) => replicasOf(one) > 0);

const timeOf = ({ lastTimestamp, eventTime }: CoreV1Event): string =>
  String(lastTimestamp ?? eventTime ?? '');

/**
 * The newest event about an object. Matching by UID excludes earlier objects with the same name.
 */
export const lastEvent = (
  events: readonly CoreV1Event[],
  { metadata }: KubernetesObject,
  isWanted: (event: CoreV1Event) => boolean = () => true,
): CoreV1Event | undefined =>
  events
    .filter((event) => event.involvedObject.uid === metadata?.uid && isWanted(event))
    .toSorted((a, b) => timeOf(a).localeCompare(timeOf(b)))
    .at(-1);

export const listed = (names: Iterable<string>): string => [...names].join(', ');
