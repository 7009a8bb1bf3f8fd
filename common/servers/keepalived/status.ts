/** The stable codes of the agent's events. */
export const VIRTUAL_IP_EVENTS = {
  VIRTUAL_IP_ACQUIRED: 'An nginx became the VRRP master and holds the virtual IP.',
  VIRTUAL_IP_RELEASED: 'An nginx no longer holds the virtual IP.',
  VIRTUAL_IP_FAULT: 'An nginx is down or stopping, so it cannot hold the virtual IP.',
} as const;

export interface VirtualIpEvent {
  /** When the event occurred, in ISO 8601. */
  readonly at: string;
  readonly code: keyof typeof VIRTUAL_IP_EVENTS;
  readonly text: string;
}

export type NodeState = 'master' | 'backup' | 'fault';

/** The response to an agent's `GET /status`. */
export interface AgentStatus {
  readonly name: string;
  /** The virtual IP. */
  readonly address: string;
  readonly priority: number;
  readonly state: NodeState;
  /** When the node entered `state`, in ISO 8601. */
  readonly since: string;
  /** Addresses of the peers that keepalived is configured with. */
  readonly peers: readonly string[];
  /** The agent's events, oldest first. */
  readonly events: readonly VirtualIpEvent[];
}

/** `virtualIp` in the status of an installation. */
export interface VirtualIpView {
  readonly address: string;
  readonly holder: string | null;
  readonly nodes: readonly {
    readonly name: string;
    readonly priority: number;
    readonly state: NodeState | 'unknown';
  }[];
}

/** A node with its agent's status, which is null if the agent did not respond. */
export interface ObservedNode {
  readonly name: string;
  readonly priority: number;
  readonly status: AgentStatus | null;
}

/**
 * Combines the status of keepalived on all nodes, to find the holder of the virtual IP. During a
 * network partition, several nodes can claim to be the VRRP master. The newest master is then
 * reported as the holder, because clients use the node that announced the virtual IP last.
 */
export function virtualIpView(address: string, nodes: readonly ObservedNode[]): VirtualIpView {
  const sinceOf = ({ status }: ObservedNode): number => Date.parse(status?.since ?? '');
  const [holder] = nodes
    .filter(({ status }) => status?.state === 'master')
    .toSorted((a, b) => sinceOf(b) - sinceOf(a));
  return {
    address,
    holder: holder?.name ?? null,
    nodes: nodes.map(({ name, priority, status }) => ({
      name,
      priority: status?.priority ?? priority,
      state: status?.state ?? 'unknown',
    })),
  };
}
