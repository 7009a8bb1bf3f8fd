import type { NodeSettings } from './node.ts';

/**
 * A node relays a packet of an unknown connection to the next node, until the packet's IP TTL falls
 * to this value. The value leaves enough hops to route the packet to a pod.
 */
export const LAST_TTL = 8;
/**
 * A node stops replying to ARP for the virtual IP once its keepalived has failed to send this many
 * VRRP advertisements.
 */
const SILENT_ADVERTS = 5;
/** How long the kernel remembers the peer whose VRRP advertisement it has received, ms. */
const ADVERTISER_MS = 3000;

/**
 * The nftables table name. It includes the VRRP router ID, so that several installations can share
 * a machine.
 */
const tableOf = ({ routerId }: NodeSettings): string => `holdfast_vrrp_${routerId}`;

/** An nftables script that removes the rules, whether or not they exist. */
export const removal = (node: NodeSettings): string =>
  ['ip', 'netdev']
    .map((family) => `${family} ${tableOf(node)}`)
    .map((table) => `add table ${table}\ndelete table ${table}\n`)
    .join('');

const toVirtualIp = ({ virtualIp, ports }: NodeSettings): string =>
  `ip daddr ${virtualIp} tcp dport { ${ports.join(', ')} }`;

/**
 * Builds the nftables script that relays a packet to another node if this node does not know the
 * packet's TCP connection. The nodes form a ring, ordered by address, and pass the packet on until
 * one recognizes the connection. Each relay (nftables `dup`) decrements the packet's TTL, so the
 * TTL counts the hops. If no node recognizes the connection, the last node resets it.
 *
 * If no peer responds, packets go to the peer that has just advertised, if any. A master that
 * resumes from a pause can take the virtual IP, accept connections and release the address again
 * before the agent has updated these rules.
 * @param responding addresses of the peers that may have open connections
 */
export function relayRules(node: NodeSettings, responding: readonly string[]): string {
  const chain = `ip ${tableOf(node)} relay`;
  const ring = responding.toSorted();
  const next =
    ring.find((address) => address > node.address) ?? ring[0] ?? 'ip daddr map @advertiser';
  const unknown = `${toVirtualIp(node)} tcp flags & syn == 0 ct state new,invalid`;
  const firstTtl = LAST_TTL + Math.max(1, ring.length);
  const limit = `add rule ${chain} ${unknown} ip ttl > ${firstTtl} ip ttl set ${firstTtl}\n`;
  return `flush chain ${chain}
${node.keepsTtl === true ? '' : limit}\
add rule ${chain} ${unknown} ip ttl > ${LAST_TTL} dup to ${next} device "${node.interface}" drop
`;
}

/** This DNAT rule lets a node keep serving its connections after the virtual IP has moved. */
const serveChain = (node: NodeSettings): string => `
  chain serve {
    type nat hook prerouting priority -100;
    ${toVirtualIp(node)} dnat to ${node.address}
  }`;

/**
 * Builds an nftables script that atomically replaces all rules of a node. The `relay` chain starts
 * empty, and {@link relayRules} fills it.
 *
 * If keepalived is frozen or killed, the kernel still replies to ARP requests for the virtual IP.
 * The `quiet` chain therefore drops those replies once this node stops sending VRRP advertisements.
 * To see the advertisements, the rules copy them to the loopback interface. Watching the real
 * interface would miss advertisements to a dead peer, which never get that far.
 */
export const nodeRules = (node: NodeSettings): string => `${removal(node)}\
table ip ${tableOf(node)} {
  map advertiser {
    type ipv4_addr : ipv4_addr; flags dynamic,timeout; timeout ${ADVERTISER_MS}ms;
  }
  chain note_advertiser {
    type filter hook input priority 0;
    # An update alone would keep the previous advertiser's address.
    iifname "${node.interface}" ip protocol 112 @nh,168,8 ${node.routerId} \
delete @advertiser { ${node.virtualIp} : ip saddr } \
update @advertiser { ${node.virtualIp} : ip saddr }
  }
  chain relay {
    type filter hook prerouting priority -150;
  }${node.serve ? serveChain(node) : ''}
  chain copy_adverts {
    type filter hook output priority 0;
    ip protocol 112 @nh,168,8 ${node.routerId} dup to 127.0.0.1 device "lo"
  }
}
table netdev ${tableOf(node)} {
  set advertised {
    type ipv4_addr; flags dynamic,timeout; timeout ${SILENT_ADVERTS * node.advertMs}ms;
  }
  chain note_adverts {
    type filter hook egress device "lo" priority 0;
    ip protocol 112 @nh,168,8 ${node.routerId} update @advertised { ${node.virtualIp} } drop
  }
  chain quiet {
    type filter hook egress device "${node.interface}" priority 0;
    arp saddr ip ${node.virtualIp} arp saddr ip != @advertised drop
  }
}
`;
