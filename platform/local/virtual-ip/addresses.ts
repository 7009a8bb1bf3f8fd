import { MAX_COUNTS } from '../../../common/config/sections/counts.ts';
import { LOCAL_NETWORK } from '../../../common/config/sections/virtual-ip.ts';

/*
 * To run a virtual IP on one machine, each nginx gets its own network namespace, attached to two
 * bridges in a central "hub" namespace. The front network carries clients and VRRP. The back
 * network carries requests to the API and the supervisor's probes, so an nginx that is cut off from
 * its clients is not mistaken for a frozen one.
 */

/**
 * A subnet that connects the nginx network namespaces (nodes) to the central one (hub). `name` is
 * used for both the hub's bridge and each node's interface.
 */
export interface Subnet {
  readonly name: string;
  readonly hub: string;
  readonly node: (index: number) => string;
}

const subnet = (name: string, octet: number): Subnet => ({
  name,
  hub: `${LOCAL_NETWORK}.${octet}.1`,
  node: (index) => `${LOCAL_NETWORK}.${octet}.${10 + index}`,
});

export const FRONT: Subnet = subnet('front', 0);
export const BACK: Subnet = subnet('back', 1);

/**
 * The indexes of all possible nginx processes. The stack creates a network namespace for every
 * index at startup, so that adding an nginx later does not disturb the running nginx processes.
 */
export const NODES: readonly number[] = Array.from(
  { length: MAX_COUNTS.local.edge },
  (_, index) => index,
);
