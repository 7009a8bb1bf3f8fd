import type { Kube } from '../../common/kubernetes-client/client.ts';
import type { Pod } from '../../platform/kubernetes/objects.ts';
import {
  keepalivedOn,
  observeVirtualIp,
  signalKeepalived,
  type VirtualIpOnNodes,
} from '../../platform/kubernetes/virtual-ip.ts';
import type { VirtualIp } from '../protocol.ts';
import type { Slot } from './slots.ts';

const TIMEOUT_MS = 3000;

/**
 * Replaces the names of nginx pods with their dashboard component names. Nodes without an nginx pod
 * are omitted.
 */
export function namedAsParts(
  { address, holder, nodes }: VirtualIpOnNodes,
  slots: readonly Slot[],
): VirtualIp {
  const partOf = (podName: string | null): string | undefined =>
    slots.find(({ pod }) => pod !== undefined && pod.metadata.name === podName)?.name;
  return {
    address,
    holder: partOf(holder) ?? null,
    nodes: nodes.flatMap(({ name: pod, priority, state }) => {
      const name = partOf(pod);
      return name === undefined ? [] : [{ name, priority, state }];
    }),
  };
}

/** Observes and pauses the keepalived pods on the nodes of the edge pods. */
export class KeepalivedPods {
  readonly #kube: Kube;
  /** The paused keepalived pods, by the component name of their nginx. */
  readonly #paused = new Map<string, string>();
  #status: VirtualIpOnNodes | undefined;

  constructor(kube: Kube) {
    this.#kube = kube;
  }

  /** The result of the last poll, or undefined if there is no virtual IP. */
  get status(): VirtualIpOnNodes | undefined {
    return this.#status;
  }

  /**
   * Polls the status of the virtual IP. On an error, keeps the previous status instead of throwing.
   * Errors are expected if the user lacks RBAC permissions in keepalived's namespace.
   */
  async look(pods: readonly Pod[]): Promise<void> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    this.#status = await observeVirtualIp(this.#kube, pods, { signal })
      .then((found) => found?.view)
      .catch(() => this.#status);
  }

  /** Freezes the keepalived on the node of an edge pod. */
  async pause(part: string, { spec }: Pod): Promise<void> {
    const pod = await keepalivedOn(this.#kube, spec.nodeName ?? '');
    this.#paused.set(part, pod);
    await signalKeepalived(this.#kube, pod, 'STOP');
  }

  /** Resumes a keepalived that {@link pause} has frozen. Otherwise does nothing. */
  async resume(part: string): Promise<void> {
    const pod = this.#paused.get(part);
    this.#paused.delete(part);
    if (pod !== undefined) await signalKeepalived(this.#kube, pod, 'CONT');
  }

  async resumeAll(): Promise<void> {
    await Promise.allSettled([...this.#paused.keys()].map((part) => this.resume(part)));
  }
}
