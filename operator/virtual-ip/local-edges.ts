import { PORTS } from '../../common/deployment/kubernetes.ts';
import type { Pod } from '../../common/kubernetes-client/api.ts';

/** An edge pod of this node. */
export interface Edge {
  readonly name: string;
  readonly ip: string;
  readonly healthUrl: string;
}

const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') ?? false;

/** The edge pods of this node, and the one that gets new connections. */
export class LocalEdges {
  #edges: readonly Edge[] = [];
  #target: Edge | undefined;

  get all(): readonly Edge[] {
    return this.#edges;
  }

  /**
   * Adds each pod once it has been ready. After that, the agent's own probes determine its health,
   * because they are faster than the readiness probe.
   */
  update(pods: readonly Pod[]): void {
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
   * Chooses the nginx pod that gets new connections. Keeps the previous choice until another pod is
   * healthy, since a draining pod must serve until the virtual IP has moved. A pod that has exited
   * is never chosen: another pod may get its IP.
   */
  choose(isHealthy: (url: string) => boolean): Edge | undefined {
    const previous = this.#edges.filter((edge) => edge === this.#target);
    const candidates = [...previous, ...this.#edges];
    this.#target = candidates.find(({ healthUrl }) => isHealthy(healthUrl)) ?? candidates[0];
    return this.#target;
  }
}
