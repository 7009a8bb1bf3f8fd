/** Another node of the same virtual router. */
export interface Peer {
  /** The peer's own IPv4 address, in the same subnet as this node. */
  readonly address: string;
  /** While this returns any HTTP response, the peer may still have open connections. */
  readonly healthUrl: string;
  /**
   * Set if the peer's connections outlive the server behind `healthUrl`. A refused connection then
   * also counts as a response.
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
   * Disables TTL rewriting, which a user namespace does not permit. The TTL that clients send must
   * then limit the number of relay hops.
   */
  readonly keepsTtl?: boolean;
  /** The node may hold the address while one of these returns 200. */
  readonly healthUrls: readonly string[];
  /** All other nodes. */
  readonly peers: readonly Peer[];
}
