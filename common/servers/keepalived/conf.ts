import { join } from 'node:path';
import type { NodeSettings } from './node.ts';

/** The files through which the agent controls keepalived. Each contains a number. */
export const TRACK_FILES = {
  /** A nonzero value puts the node in the fault state. */
  down: 'down',
  /** This value is subtracted from the VRRP priority. */
  penalty: 'penalty',
} as const;

/** Rejects characters that keepalived.conf cannot escape. All others are safe inside quotes. */
export const isUsableDirectory = (directory: string): boolean => !/["\\$\p{Cc}]/u.test(directory);

const unicast = ({ address, peers }: NodeSettings): string =>
  peers.length === 0
    ? ''
    : `
  unicast_src_ip ${address}
  unicast_peer {
${peers
  .map((peer) => `    ${peer.address}`)
  .toSorted()
  .join('\n')}
  }`;

/**
 * Renders `keepalived.conf`. Health is passed through files instead of a `vrrp_script`, because in
 * a user namespace keepalived reports success without running the script.
 * @param directory absolute path of the directory with the {@link TRACK_FILES}
 */
export const keepalivedConf = (node: NodeSettings, directory: string): string => `\
global_defs {
  vrrp_version 3${node.realtime ? '\n  vrrp_rt_priority 1' : ''}
}
track_file nginx_down {
  file "${join(directory, TRACK_FILES.down)}"
  weight 0
}
track_file penalty {
  file "${join(directory, TRACK_FILES.penalty)}"
  weight -1
}
vrrp_instance edge {
  state BACKUP
  interface ${node.interface}
  virtual_router_id ${node.routerId}
  priority ${node.priority}
  advert_int ${Math.round(node.advertMs / 10) / 100}
  # The peers must see that this node is healthy, and it them, before connections are relayed.
  preempt_delay 1
  # When a partition heals, this makes the remaining master repeat its gratuitous ARP.
  higher_prio_send_advert true
  garp_master_refresh 5${unicast(node)}
  virtual_ipaddress {
    ${node.virtualIp}/32
  }
  track_file {
    nginx_down
    penalty
  }
}
`;
