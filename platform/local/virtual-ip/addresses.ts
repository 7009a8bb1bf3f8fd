import { MAX_COUNTS } from '../../../config/sections/counts.ts';
import { LOCAL_NETWORK } from '../../../config/sections/virtual-ip.ts';

/*
 * The hub namespace has two bridges, and each nginx has a namespace with a link to both. The front
 * network carries clients and VRRP. The back network carries requests to Koa and the supervisor's
 * probes, so an nginx that is cut off from its clients is not mistaken for a frozen one.
 */

/** A network. Its name is that of the bridge in the hub, and of the interface in each node. */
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
 * The indexes of all possible nginx processes. Each gets a namespace at startup, so scaling does
 * not affect the others.
 */
export const NODES: readonly number[] = Array.from(
  { length: MAX_COUNTS.local.edge },
  (_, index) => index,
);
