import type { NodeSettings } from './node.ts';

/**
 * Nodes stop passing a packet to each other when its IP TTL falls to this value, which leaves
 * enough hops to route it to a pod.
 */
export const LAST_TTL = 8;
/**
 * A node stops replying to ARP for the virtual IP once its keepalived has failed to send this many
 * VRRP advertisements.
 */
const SILENT_ADVERTS = 5;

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
 * Builds the nftables script that relays packets of unknown connections. The responding nodes form
 * a ring, ordered by address, and a packet is passed on until a node recognizes its connection.
 * `dup` decrements the TTL, which therefore counts the hops. The last node resets the connection.
 * @param responding addresses of the peers that may have open connections
 */
export function relayRules(node: NodeSettings, responding: readonly string[]): string {
  const chain = `ip ${tableOf(node)} relay`;
  const ring = responding.toSorted();
  const next = ring.find((address) => address > node.address) ?? ring[0];
  if (next === undefined) return `flush chain ${chain}\n`;
  const unknown = `${toVirtualIp(node)} tcp flags & syn == 0 ct state new,invalid`;
  const firstTtl = LAST_TTL + ring.length;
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
 * Builds an nftables script that atomically replaces all rules of a node, with an empty relay
 * chain.
 *
 * If keepalived is frozen or killed, the kernel still replies to ARP requests for the virtual IP,
 * so the `quiet` chain drops those replies once VRRP advertisements stop. Advertisements are
 * tracked through copies on loopback, because those to a dead peer never reach the real interface.
 */
export const nodeRules = (node: NodeSettings): string => `${removal(node)}\
table ip ${tableOf(node)} {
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
