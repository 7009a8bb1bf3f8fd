import type { V1ContainerStatus } from '@kubernetes/client-node';
import { COUNTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import {
  componentOf,
  isEnding,
  isOver,
  type Pod,
  type WorkloadObject,
} from '../../../platform/kubernetes/objects.ts';
import { SERVERS } from '../../../platform/kubernetes/status/processes.ts';

/** A dashboard component on Kubernetes: one server in a pod. */
export interface Slot {
  readonly name: string;
  readonly server: keyof typeof SERVERS;
  /** Undefined while the slot has no pod. */
  readonly pod: Pod | undefined;
}

const placeOf = ({ metadata, spec }: Pod): string => `${spec.nodeName ?? ''} ${metadata.name}`;

/**
 * Assigns a Deployment's randomly named pods to stable, numbered slots. A replacement pod takes its
 * predecessor's slot, so that the dashboard's cards do not move.
 */
export class Slots {
  #pods: readonly (Pod | undefined)[] = [];

  /**
   * @param pods all pods of the Deployment, including terminating ones
   * @param count the desired number of replicas
   * @returns the pod in each slot, or undefined for an empty slot
   */
  update(pods: readonly Pod[], count: number): readonly (Pod | undefined)[] {
    const kept = Array.from({ length: count }, (_, index) =>
      pods.find(({ metadata }) => metadata.uid === this.#pods[index]?.metadata.uid),
    );
    const others = pods
      .filter((pod) => !isEnding(pod) && !kept.includes(pod))
      .toSorted((a, b) => placeOf(a).localeCompare(placeOf(b)));
    this.#pods = kept.map((pod) =>
      pod === undefined || isEnding(pod) ? (others.shift() ?? pod) : pod,
    );
    return this.#pods;
  }
}

const ordinalOf = ({ metadata }: Pod): number => Number(metadata.name.split('-').at(-1));

/** Maps each dashboard component to its pod. */
export class PodSlots {
  readonly #slots = { edge: new Slots(), web: new Slots(), operator: new Slots() };

  /** @param workloads the Deployments and StatefulSets */
  update(all: readonly Pod[], workloads: readonly WorkloadObject[]): readonly Slot[] {
    const pods = all.filter((pod) => !isOver(pod));
    const wanted = (workload: string): number | undefined =>
      workloads.find(({ metadata }) => metadata.name === workload)?.spec.replicas;
    const slotted = (server: 'edge' | 'web' | 'operator', nameOf: (index: number) => string) => {
      const own = pods.filter((pod) => componentOf(pod) === WORKLOADS[server]);
      return this.#slots[server]
        .update(own, wanted(WORKLOADS[server]) ?? 0)
        .map((pod, index): Slot => ({ name: nameOf(index), server, pod }));
    };
    const numbered = (server: Slot['server'], set: string): readonly Slot[] => {
      const count = wanted(set) ?? (server === 'mysql' ? COUNTS.mysql : 0);
      const own = new Map(
        pods.filter((pod) => componentOf(pod) === set).map((pod) => [ordinalOf(pod), pod]),
      );
      // A pod that is being scaled down is shown until it has drained.
      const ordinals = new Set([...Array.from({ length: count }).keys(), ...own.keys()]);
      return [...ordinals].map((index) => ({
        name: `${server}-${index}`,
        server,
        pod: own.get(index),
      }));
    };
    return [
      ...slotted('edge', (index) => `nginx-${index}`),
      ...slotted('web', (index) => `web-${index}`),
      ...numbered('redis', WORKLOADS.redis),
      ...numbered('sentinel', WORKLOADS.sentinel),
      ...numbered('mysql', WORKLOADS.mysql),
      ...numbered('gateway', WORKLOADS.gateway),
      ...slotted('operator', (index) => (index === 0 ? 'operator' : `operator-${index}`)),
    ];
  }
}

export const containerOf = ({ server, pod }: Slot): V1ContainerStatus | undefined =>
  pod?.status.containerStatuses?.find(({ name }) => name === SERVERS[server].container);

/** Identifies a container instance. The value changes when the container restarts. */
export const startOf = (slot: Slot): string =>
  `${slot.pod?.metadata.uid ?? ''} ${containerOf(slot)?.containerID ?? ''}`;
