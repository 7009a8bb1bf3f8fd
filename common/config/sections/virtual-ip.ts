import { isIPv4 } from 'node:net';
import { Type, type Static } from '@sinclair/typebox';
import { flag, integer, section, text, type Platform } from '../kinds.ts';

/**
 * The range of configurable VRRP priorities. It excludes 255, which VRRP reserves for an address's
 * owner, and 1, which a stopping node uses.
 */
const MIN_PRIORITY = 2;
const MAX_PRIORITY = 254;

/**
 * The local stack's default virtual IP. It is from a range reserved for documentation, and exists
 * only in the stack's network namespaces.
 */
const LOCAL_ADDRESS = '198.51.100.200';

/** The first two octets of the internal addresses of the local stack's network namespaces. */
export const LOCAL_NETWORK = '198.18';

function toAddress(value: unknown): unknown {
  if (typeof value !== 'string' || value.trim() === '') return value;
  const address = value.trim().replace(/\/32$/, '');
  if (!isIPv4(address))
    throw new Error('expected an IPv4 address without a prefix length, such as 192.168.1.200');
  const first = Number.parseInt(address);
  if (first === 0 || first === 127 || first >= 224)
    throw new Error('expected a unicast address, not a loopback, multicast or reserved one');
  return address;
}

function toPriorities(value: unknown): unknown {
  const list = typeof value === 'string' ? value.match(/[^\s,[\]]+/g) : [value].flat();
  return list?.map((one) => (typeof one === 'string' && /^\d+$/.test(one) ? Number(one) : one));
}

/** The `edge.virtualIp` section. */
export const virtualIp = section({
  enabled: flag(false, {
    description: 'Runs keepalived beside each nginx, so that clients need only one address.',
    needsRestart: true,
  }),
  address: text('', {
    description: `The virtual IP. On Kubernetes, an unused IPv4 address in the subnet of the edge nodes. Locally, empty means ${LOCAL_ADDRESS}.`,
    normalize: toAddress,
    needsRestart: true,
  }),
  priorities: Type.Unsafe<number[]>({
    type: 'array',
    items: {
      type: 'integer',
      minimum: MIN_PRIORITY,
      maximum: MAX_PRIORITY,
      expected: `an integer from ${MIN_PRIORITY} to ${MAX_PRIORITY}`,
    },
    minItems: 1,
    default: [200, 150],
    expected: `a list of integers from ${MIN_PRIORITY} to ${MAX_PRIORITY}`,
    normalize: toPriorities,
    description:
      'VRRP priority of each nginx, in order. The highest healthy one holds the address. Further ones rank below all that are listed.',
  }),
  advertMs: integer(100, [20, 10_000], {
    description:
      'Interval between VRRP advertisements, ms, rounded to 10. A backup takes over after missing three.',
  }),
  routerId: integer(51, [1, 255], {
    description: 'VRRP virtual router ID. It must be unique in the subnet.',
    platform: 'kubernetes',
  }),
  statusPort: integer(9651, [1024, 65_535], {
    description: 'Port of the status and the metrics of keepalived, on each edge node.',
    platform: 'kubernetes',
  }),
  interface: text('', {
    description: "The nodes' network interface. Empty: the one that has the node's address.",
    pattern: '^[A-Za-z0-9_.-]{0,15}$',
    expected: 'the name of a network interface, such as eth0',
    platform: 'kubernetes',
  }),
});

export type VirtualIpSettings = Static<typeof virtualIp>;

/** The virtual IP of the local stack. */
export const localAddressOf = ({ address }: VirtualIpSettings): string => address || LOCAL_ADDRESS;

/** The VRRP priority of the nginx with this index. */
export const priorityOf = (priorities: readonly number[], index: number): number =>
  priorities[index] ??
  Math.max(MIN_PRIORITY, Math.min(...priorities) - (index - priorities.length + 1));

/** Checks the platform-specific rules for the virtual IP's address. */
export function* virtualIpViolations(
  { enabled, address }: VirtualIpSettings,
  platform: Platform,
): Generator<readonly [path: string, reason: string]> {
  if (!enabled) return;
  const path = 'edge.virtualIp.address';
  if (platform === 'kubernetes' && address === '')
    yield [
      path,
      'a virtual IP needs an address: set an unused one in the subnet of the edge nodes',
    ];
  if (platform === 'local' && address.startsWith(`${LOCAL_NETWORK}.`))
    yield [path, `the local stack uses ${LOCAL_NETWORK}.0.0/16 itself: choose another address`];
}
