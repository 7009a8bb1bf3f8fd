import { BlockList, isIPv4 } from 'node:net';
import type { NetworkInterfaceInfo } from 'node:os';
import { ConfigError } from '../../common/config/environment.ts';
import { priorityOf, type VirtualIpSettings } from '../../common/config/sections/virtual-ip.ts';
import { EDGE_NODE_LABEL } from '../../common/deployment/kubernetes.ts';
import { PRIORITY_LABEL } from '../../common/deployment/virtual-ip-pods.ts';

/** The fields of a Kubernetes Node that the agent reads. */
export interface EdgeNode {
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> };
  readonly status?: {
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
  };
}

/** A node that takes part in VRRP. */
export interface VrrpMember {
  readonly node: string;
  readonly address: string;
  readonly priority: number;
  /** Why the node's priority label was ignored. */
  readonly problem?: string;
}

/** The valid range of a VRRP priority, the same as for `edge.virtualIp.priorities`. */
const LOWEST = 2;
const HIGHEST = 254;

/** Lists the edge nodes from the API server's cache. */
export const EDGE_NODES_PATH = `/api/v1/nodes?${String(
  new URLSearchParams({
    labelSelector: `${EDGE_NODE_LABEL.key}=${EDGE_NODE_LABEL.value}`,
    resourceVersion: '0',
  }),
)}`;

/**
 * Assigns the VRRP priorities to the nodes in the order of their names. A node's priority label
 * takes precedence.
 */
export function membersOf(
  nodes: readonly EdgeNode[],
  priorities: readonly number[],
): readonly VrrpMember[] {
  const byName = nodes.toSorted((a, b) =>
    a.metadata.name.localeCompare(b.metadata.name, 'en', { numeric: true }),
  );
  return byName.flatMap(({ metadata: { name: node, labels }, status }, index): VrrpMember[] => {
    const address = status?.addresses?.find(
      (one) => one.type === 'InternalIP' && isIPv4(one.address),
    )?.address;
    if (address === undefined) return [];
    const priority = priorityOf(priorities, index);
    const label = labels?.[PRIORITY_LABEL];
    if (label === undefined) return [{ node, address, priority }];
    if (/^\d+$/.test(label) && Number(label) >= LOWEST && Number(label) <= HIGHEST)
      return [{ node, address, priority: Number(label) }];
    const problem = `The label ${PRIORITY_LABEL}=${label} of ${node} is ignored: set it to a number from ${LOWEST} to ${HIGHEST}.`;
    return [{ node, address, priority, problem }];
  });
}

/**
 * Returns the network interface for the virtual IP: the configured interface, or else the one that
 * has the node's address.
 * @throws ConfigError if the virtual IP cannot be used on this node
 */
export function interfaceFor(
  interfaces: NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'address' | 'cidr'>[]>,
  { address, interface: configured }: Pick<VirtualIpSettings, 'address' | 'interface'>,
  own: VrrpMember,
  peers: readonly VrrpMember[],
): string {
  const owner = [own, ...peers].find((member) => member.address === address);
  if (owner !== undefined)
    throw new ConfigError([
      `edge.virtualIp.address: ${address} belongs to the node ${owner.node}; choose an unused address`,
    ]);
  if (configured !== '') {
    if (Object.hasOwn(interfaces, configured)) return configured;
    throw new ConfigError([
      `edge.virtualIp.interface: ${configured} is not up on the node ${own.node}; choose one of ${Object.keys(interfaces).join(', ')}`,
    ]);
  }
  for (const [name, addresses = []] of Object.entries(interfaces)) {
    const cidr = addresses.find((one) => one.address === own.address)?.cidr;
    if (typeof cidr !== 'string') continue;
    const subnet = new BlockList();
    subnet.addSubnet(own.address, Number(cidr.split('/')[1]));
    if (subnet.check(address)) return name;
    throw new ConfigError([
      `edge.virtualIp.address: ${address} is outside the subnet of the node ${own.node} (${cidr} on ${name}); choose an unused address in it`,
    ]);
  }
  throw new ConfigError([
    `No network interface of the node ${own.node} is up with its InternalIP ${own.address}; check the kubelet's --node-ip`,
  ]);
}
