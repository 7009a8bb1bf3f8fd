import { labelSelector, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import {
  ADDRESS_ANNOTATION,
  KEEPALIVED,
  KEEPALIVED_DIRECTORY,
  PRIORITIES_ANNOTATION,
  virtualIpNamespace,
} from '../../../common/deployment/virtual-ip-pods.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { List } from '../../../common/kubernetes-client/resources.ts';
import {
  virtualIpView,
  type AgentStatus,
  type VirtualIpEvent,
  type VirtualIpView,
} from '../../../common/servers/keepalived/status.ts';
import { EDGE_NODES_PATH, membersOf, type EdgeNode } from '../../../operator/virtual-ip/members.ts';
import { isOver, podsOf, type Pod } from '../objects.ts';

/** The `virtualIp` field of the status on Kubernetes. */
export interface VirtualIpOnNodes extends VirtualIpView {
  /**
   * The nodes that can hold the virtual IP, by descending VRRP priority. `name` is the name of the
   * node's nginx pod, or the node's name if the node runs no nginx pod.
   */
  readonly nodes: readonly (VirtualIpView['nodes'][number] & { readonly node: string })[];
}

/**
 * The timeout for querying the agent that runs keepalived on a node. It is short, because a lost
 * node never responds.
 */
const AGENT_MS = 1000;

const keepalivedIn = (kube: Kube): Kube => kube.in(virtualIpNamespace(kube.namespace));

async function keepalivedPods(kube: Kube, signal?: AbortSignal): Promise<readonly Pod[]> {
  const selector = labelSelector(KEEPALIVED);
  const pods = await keepalivedIn(kube).list('pods', selector, { signal });
  return pods.filter((pod) => !isOver(pod) && pod.spec.nodeName !== undefined);
}

/**
 * Fetches the status of the agent that runs keepalived in a pod. Returns null if the agent does not
 * respond.
 */
function queryAgent(
  kube: Kube,
  { metadata, spec }: Pod,
  timeoutMs: number,
): Promise<AgentStatus | null> {
  const port = spec.containers[0]?.ports?.[0]?.containerPort;
  const path = keepalivedIn(kube).paths.pods(`${metadata.name}:${port}/proxy/status`);
  const signal = AbortSignal.timeout(timeoutMs);
  return kube.call<AgentStatus>({ verb: 'get', path }, { signal }).catch(() => null);
}

/**
 * A node's configured VRRP priority, used when its keepalived pod does not respond. Returns 0 if
 * unknown.
 */
async function configuredPriority(kube: Kube, { metadata, spec }: Pod): Promise<number> {
  const priorities = (metadata.annotations?.[PRIORITIES_ANNOTATION] ?? '').split(',').map(Number);
  const { items } = await kube.api
    .call<List<EdgeNode>>({ verb: 'get', path: EDGE_NODES_PATH })
    .catch(() => ({ items: [] }));
  return membersOf(items, priorities).find(({ node }) => node === spec.nodeName)?.priority ?? 0;
}

const eventsOf = (agents: readonly (AgentStatus | null)[]): readonly VirtualIpEvent[] =>
  agents.flatMap((agent) => agent?.events ?? []).toSorted((a, b) => a.at.localeCompare(b.at));

/**
 * Asks each keepalived pod whether its node holds the virtual IP, and collects their events.
 * @param pods the installation's pods
 * @returns undefined if the installation has no virtual IP
 */
export async function observeVirtualIp(
  kube: Kube,
  pods: readonly Pod[],
  { signal, agentTimeoutMs = AGENT_MS }: { signal?: AbortSignal; agentTimeoutMs?: number },
): Promise<
  { readonly view: VirtualIpOnNodes; readonly events: readonly VirtualIpEvent[] } | undefined
> {
  const found = await keepalivedPods(kube, signal);
  const address = found[0]?.metadata.annotations?.[ADDRESS_ANNOTATION];
  if (address === undefined) return undefined;
  const observed = await Promise.all(
    found.map(async (pod) => {
      const node = pod.spec.nodeName ?? '';
      const status = await queryAgent(kube, pod, agentTimeoutMs);
      const edge = podsOf(pods, WORKLOADS.edge).find(({ spec }) => spec.nodeName === node);
      const name = status?.name ?? edge?.metadata.name ?? node;
      const priority = status?.priority ?? (await configuredPriority(kube, pod));
      return { node, name, priority, status };
    }),
  );
  observed.sort((a, b) => b.priority - a.priority || a.node.localeCompare(b.node));
  const view = virtualIpView(address, observed);
  const nodes = view.nodes.map((one, index) => ({ ...one, node: observed[index]?.node ?? '' }));
  return { view: { ...view, nodes }, events: eventsOf(observed.map(({ status }) => status)) };
}

/** The name of the keepalived pod on a node. @throws Error when there is none */
export async function keepalivedOn(kube: Kube, node: string): Promise<string> {
  const pod = (await keepalivedPods(kube)).find(({ spec }) => spec.nodeName === node);
  if (pod === undefined) throw new Error(`The node ${node} has no keepalived pod.`);
  return pod.metadata.name;
}

/**
 * Sends SIGSTOP or SIGCONT to keepalived's VRRP process in a pod. The Node.js agent that supervises
 * it keeps running.
 */
export async function signalKeepalived(
  kube: Kube,
  pod: string,
  signal: 'STOP' | 'CONT',
): Promise<void> {
  await keepalivedIn(kube).exec(
    { pod, container: KEEPALIVED },
    `read -r pid <${KEEPALIVED_DIRECTORY}/vrrp.pid; kill -${signal} "$pid"`,
  );
}
