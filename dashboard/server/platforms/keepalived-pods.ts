import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Pod } from '../../../platform/kubernetes/objects.ts';
import { keepalivedOn, signalKeepalived } from '../../../platform/kubernetes/status/virtual-ip.ts';

/** Pauses the keepalived pods on the nodes of the edge pods. */
export class KeepalivedPods {
  readonly #kube: Kube;
  /** The paused keepalived pods, by the component name of their nginx. */
  readonly #paused = new Map<string, string>();

  constructor(kube: Kube) {
    this.#kube = kube;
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
