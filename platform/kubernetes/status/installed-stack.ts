import {
  EDGE_NODE_LABEL,
  labelSelector,
  PORTS,
  SECRET,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { withTimeout } from '../../../common/kubernetes-client/api.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { OperatorView } from '../../../operator/view.ts';
import { Forwards } from '../access/forwards.ts';
import { notInstalled } from '../access/in-pods.ts';
import {
  podsOf,
  secretValues,
  type Node,
  type Pod,
  type Snapshot,
  type WorkloadObject,
} from '../objects.ts';

const STATUS_TIMEOUT_MS = 1500;
/** Request options with a short timeout, for polls that the caller repeats anyway. */
const polling = (signal: AbortSignal) => ({ signal, timeoutMs: 5000 });

/** The client and the credentials for accessing an installation. */
export interface Access {
  readonly kube: Kube;
  readonly passwords: Readonly<Record<string, string>>;
  /** Names of the nodes with an nginx, sorted. */
  readonly edgeNodes: readonly string[];
}

/**
 * Reads an installation's passwords, and the names of its nginx nodes.
 * @throws Problem if holdfast is not installed in the namespace, or the cluster is unreachable
 */
export async function findStack(kube: Kube, signal: AbortSignal): Promise<Access> {
  const secret = await kube.find('secrets', SECRET.name, { signal });
  if (secret === undefined) throw notInstalled(kube);
  const { key, value } = EDGE_NODE_LABEL;
  const nodes = await kube.list('nodes', `${key}=${value}`, { signal });
  const edgeNodes = nodes.map(({ metadata }) => metadata.name).sort();
  return { kube, passwords: secretValues(secret.data), edgeNodes };
}

/**
 * Reads the state of an installation on Kubernetes for the dashboard and the drills. Requests use
 * the user's RBAC permissions.
 */
export class InstalledStack {
  readonly kube: Kube;
  readonly forwards: Forwards;
  readonly edgeNodes: readonly string[];
  readonly #access: Access;

  constructor(access: Access) {
    [this.kube, this.edgeNodes, this.#access] = [access.kube, access.edgeNodes, access];
    this.forwards = new Forwards(access.kube);
  }

  close(): void {
    this.forwards.close();
  }

  /**
   * Returns a password from the installation's Secret.
   * @param name a MySQL user name from USERS, or `redis`
   */
  password(name: string): string {
    const password = this.#access.passwords[name];
    if (password !== undefined) return password;
    throw new Problem(
      `The Secret ${SECRET.name} has no key ${name} yet. The operator creates it on its ` +
        'first start. Retry when the operator is running.',
      { code: 'UNAVAILABLE' },
    );
  }

  async snapshot(signal: AbortSignal): Promise<Snapshot> {
    const [pods, workloads, nodes] = await Promise.all([
      this.pods(signal),
      this.workloads(signal),
      this.nodes(signal),
    ]);
    return { pods, workloads, nodes };
  }

  async workloads(signal: AbortSignal): Promise<readonly WorkloadObject[]> {
    const [deployments, sets] = await Promise.all([
      this.kube.list('deployments', '', polling(signal)),
      this.kube.list('statefulSets', '', polling(signal)),
    ]);
    return [...deployments, ...sets];
  }

  pods(signal: AbortSignal, component?: string): Promise<readonly Pod[]> {
    return this.kube.list('pods', labelSelector(component), polling(signal));
  }

  /** The worker nodes, excluding the control plane. */
  nodes(signal: AbortSignal): Promise<readonly Node[]> {
    return this.kube.list('nodes', '!node-role.kubernetes.io/control-plane', polling(signal));
  }

  /**
   * The URL of each edge node's nginx, keyed by node name. Empty if the Service has no NodePort.
   */
  async edgeAddresses(signal: AbortSignal): Promise<ReadonlyMap<string, string>> {
    const { spec } = await this.kube.get('services', WORKLOADS.edge, polling(signal));
    const port = spec.ports?.[0]?.nodePort;
    const nodes = port === undefined ? [] : await this.nodes(signal);
    return new Map(
      nodes
        .filter(({ metadata }) => this.edgeNodes.includes(metadata.name))
        .flatMap(({ metadata, status }) => {
          const address = status.addresses?.find(({ type }) => type === 'InternalIP')?.address;
          if (address === undefined) return [];
          const host = address.includes(':') ? `[${address}]` : address;
          return [[metadata.name, `http://${host}:${port}`]];
        }),
    );
  }

  /**
   * Fetches a pod by name.
   * @throws Error if no pod has this name
   */
  pod(name: string, signal: AbortSignal): Promise<Pod> {
    return this.kube.get('pods', name, polling(signal));
  }

  /** The active operator, or null if no operator reports that it is active. */
  async leader(signal: AbortSignal): Promise<{
    readonly pod: Pod;
    readonly status: OperatorView;
  } | null> {
    const pods = podsOf(await this.pods(signal, WORKLOADS.operator), WORKLOADS.operator);
    const acting = pods.map(async (pod) => {
      const status = await this.statusOf(pod, signal);
      if (!status.acting)
        throw new Error(`The operator pod ${pod.metadata.name} is a standby, not the leader.`);
      return { pod, status };
    });
    // Return as soon as the active operator responds, because an operator on a lost node never
    // responds.
    return await Promise.any(acting).catch(() => null);
  }

  /**
   * Fetches `/status` from an operator pod.
   * @throws Error when the operator does not respond in time
   */
  async statusOf(pod: Pod, signal: AbortSignal): Promise<OperatorView> {
    const url = `http://127.0.0.1:${await this.forwards.to(pod, PORTS.operator)}/status`;
    const response = await fetch(url, { signal: withTimeout(STATUS_TIMEOUT_MS, signal) });
    return (await response.json()) as OperatorView;
  }
}
