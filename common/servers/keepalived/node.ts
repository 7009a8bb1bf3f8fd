/** Another node of the same virtual router. */
export interface Peer {
  /** The peer's own IPv4 address, in the same subnet as this node. */
  readonly address: string;
  /**
   * The peer's health endpoint. Any HTTP response from it means that the peer may have open
   * connections, so packets are relayed to the peer.
   */
  readonly healthUrl: string;
  /**
   * True if the peer can still have client connections after its health endpoint has stopped. This
   * node then keeps relaying client packets to the peer, even if `healthUrl` refuses connections.
   */
  readonly outlivesServer?: boolean;
}

/** The settings of one node of the virtual router: a keepalived and the nginx that it tracks. */
export interface NodeSettings {
  /** The name of the nginx process or edge pod, as shown in the status. */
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
   * Normally, a node lowers a packet's IP TTL before relaying the packet to a peer, so that the
   * packet cannot loop between nodes. If true, the node skips that step, which is not permitted in
   * a user namespace. Clients must then send packets with a low enough TTL.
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
