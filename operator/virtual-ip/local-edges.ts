import { LABELS, PORTS } from '../../common/deployment/kubernetes.ts';
import type { Pod } from '../../common/kubernetes-client/api.ts';

/** An edge (nginx) pod on this node. */
export interface Edge {
  readonly name: string;
  readonly ip: string;
  readonly healthUrl: string;
}

const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') ?? false;

/** Tracks the edge (nginx) pods of this node, and chooses the pod that gets new connections. */
export class LocalEdges {
  #edges: readonly Edge[] = [];
  #withdrawn: ReadonlySet<string> = new Set();
  #target: Edge | undefined;

  get all(): readonly Edge[] {
    return this.#edges;
  }

  /** The pods that the operator has not withdrawn. It does that only while another pod can serve. */
  get inService(): readonly Edge[] {
    return this.#edges.filter(({ name }) => !this.#withdrawn.has(name));
  }

  /**
   * Updates the list of nginx pods. A pod is added when it first becomes ready. From then on, this
   * process probes the pod's health directly, which is faster than the Kubernetes readiness probe.
   */
  update(pods: readonly Pod[]): void {
    const withdrawn = pods.filter(({ metadata }) => metadata.labels?.[LABELS.inService] === 'no');
    this.#withdrawn = new Set(withdrawn.map(({ metadata }) => metadata.name));
    this.#edges = pods.flatMap((pod) => {
      const { name } = pod.metadata;
      const { podIP: ip, phase } = pod.status ?? {};
      if (ip === undefined || phase !== 'Running') return [];
      const known = this.#edges.find((edge) => edge.name === name && edge.ip === ip);
      if (known !== undefined) return [known];
      const healthUrl = `http://${ip}:${PORTS.edgeHealth}/healthz`;
      return isReady(pod) ? [{ name, ip, healthUrl }] : [];
    });
  }

  /**
   * Chooses the nginx pod that gets new connections. The current pod is replaced only if it is
   * unhealthy and another pod is healthy, because a draining pod must keep serving until the
   * virtual IP has moved. A pod that has exited is never chosen, because Kubernetes can reuse its
   * IP address.
   */
  choose(isHealthy: (url: string) => boolean): Edge | undefined {
    const previous = this.#edges.filter((edge) => edge === this.#target);
    const candidates = [...previous, ...this.#edges];
    const serves = ({ name, healthUrl }: Edge): boolean =>
      isHealthy(healthUrl) && !this.#withdrawn.has(name);
    this.#target = candidates.find(serves) ?? candidates[0];
    return this.#target;
  }
}
