/** Another node of the same virtual router. */
export interface Peer {
  /** The peer's own IPv4 address, in the same subnet as this node. */
  readonly address: string;
  /**
   * The peer's health endpoint. While it returns any HTTP response, the peer may have open
   * connections, so packets are relayed to it.
   */
  readonly healthUrl: string;
  /**
   * Set if the peer can have open client connections after its health endpoint has stopped. Packets
   * are then relayed to it even if it refuses health checks.
   */
  readonly outlivesServer?: boolean;
}

/** The settings of one node of the virtual router: a keepalived and the nginx that it tracks. */
export interface NodeSettings {
  /** The nginx process or edge pod, for the status. */
  readonly name: string;
  readonly virtualIp: string;
  readonly interface: string;
  /** The node's own IPv4 address on `interface`. */
  readonly address: string;
  readonly routerId: number;
  /** The VRRP priority, from 2 to 254. */
  readonly priority: number;
  readonly advertMs: number;
  /** The TCP ports that clients use on the virtual IP. */
  readonly ports: readonly number[];
  /** Whether to DNAT the virtual IP to `address`. False if kube-proxy does the translation. */
  readonly serve: boolean;
  /** Real-time scheduling, which prevents false takeovers under load. Needs CAP_SYS_NICE. */
  readonly realtime: boolean;
  /**
   * Relays packets between nodes without lowering their IP TTL to the number of hops needed,
   * because a user namespace does not permit that. The clients' own TTL must then end relay loops.
   */
  readonly keepsTtl?: boolean;
  /**
   * The health endpoints of the local nginx. The node may hold the virtual IP while one of them
   * returns 200.
   */
  readonly healthUrls: readonly string[];
  /** All other nodes. */
  readonly peers: readonly Peer[];
}
