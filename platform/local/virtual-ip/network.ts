import { localAddressOf } from '../../../common/config/sections/virtual-ip.ts';
import { KernelState, type VrrpPrograms } from '../../../common/servers/keepalived/kernel.ts';
import { LAST_TTL } from '../../../common/servers/keepalived/rules.ts';
import { argvOf, run } from '../../../common/system/run.ts';
import type { FetchOptions } from '../programs/fetch.ts';
import { findVrrpPrograms } from '../programs/programs.ts';
import type { LocalConfig } from '../stack/config.ts';
import { requireFree } from '../stack/free-ports.ts';
import { portsFrom } from '../stack/layout.ts';
import { BACK, FRONT, NODES } from './addresses.ts';
import { Namespace, unprivileged } from './namespaces.ts';
import { nodeSettings } from './node.ts';
import { refusal, thisSystem } from './refusal.ts';

/**
 * The network namespaces of a stack with a virtual IP. Nothing changes in the host's own network.
 */
export interface VirtualNetwork {
  readonly programs: VrrpPrograms;
  readonly hub: Namespace;
  /** The network namespace of each nginx, by index. */
  readonly nodes: readonly Namespace[];
}

const hubCommands = (nodes: readonly Namespace[], virtualIp: string): readonly string[] => [
  ...[FRONT, BACK].flatMap(({ name, hub }, number) => [
    // The bridge gets a fixed MAC address, because it would otherwise change whenever a port is
    // removed.
    `link add name ${name} address 02:00:00:00:00:0${number + 1} up type bridge`,
    `address add ${hub}/24 dev ${name}`,
    ...nodes.flatMap(({ pid }, index) => [
      `link add name ${name}${index} type veth peer name ${name} netns ${pid}`,
      `link set dev ${name}${index} master ${name} up`,
    ]),
  ]),
  // A node that gets a packet for an unknown TCP connection relays the packet to the next node. Set
  // the TTL (`hoplimit`) so that such a packet visits each node once, and is then rejected.
  `route add ${virtualIp}/32 dev ${FRONT.name} hoplimit ${LAST_TTL + nodes.length - 1}`,
];

const nodeCommands = (index: number): readonly string[] =>
  [FRONT, BACK].flatMap(({ name, node }) => [
    `address add ${node(index)}/24 dev ${name}`,
    `link set dev ${name} up`,
  ]);

async function connect({ programs, hub, nodes }: VirtualNetwork, virtualIp: string): Promise<void> {
  const configure = (namespace: Namespace, commands: readonly string[]): Promise<unknown> =>
    run(argvOf(namespace.program(programs.ip), ['-batch', '-']), {
      input: ['link set dev lo up', ...commands, ''].join('\n'),
      env: programs.ip.env,
    });
  await configure(hub, hubCommands(nodes, virtualIp));
  await Promise.all(nodes.map((node, index) => configure(node, nodeCommands(index))));
}

/**
 * Tests that nested user namespaces and nftables work, so that a missing kernel feature gives one
 * clear error instead of restart loops.
 */
async function verify({ programs, hub }: VirtualNetwork, config: LocalConfig): Promise<void> {
  await run(hub.enter(unprivileged(['true'])));
  const kernel = new KernelState({ ...programs, nft: hub.program(programs.nft) });
  const node = nodeSettings(config, 0);
  await kernel.applyRules(node, [FRONT.node(1)]);
  await kernel.removeRules(node);
}

/**
 * Finds keepalived, nft and ip, and creates the network namespaces.
 * @returns undefined when the virtual IP is off
 * @throws Problem with the reason and a remedy if this system cannot run the virtual IP
 */
export async function openVirtualNetwork(
  config: LocalConfig,
  options: FetchOptions,
): Promise<VirtualNetwork | undefined> {
  const { virtualIp } = config.settings.edge;
  if (!virtualIp.enabled) return undefined;
  if (process.platform !== 'linux') throw refusal(thisSystem());
  const { relay, nginxHealth, keepalived } = portsFrom(config.basePort);
  const relayed = [relay, ...NODES.map(nginxHealth), ...NODES.map(keepalived)];
  await requireFree(relayed.map((port) => ({ port, name: 'the virtual IP' })));
  const explain = (cause: Error): never => {
    options.signal?.throwIfAborted();
    throw refusal(thisSystem(), cause);
  };
  const hub = await Namespace.create().catch(explain);
  const nodes: Namespace[] = [];
  try {
    for (const index of NODES) nodes[index] = await Namespace.create(hub).catch(explain);
    const network = { programs: await findVrrpPrograms(options), hub, nodes };
    await connect(network, localAddressOf(virtualIp)).catch(explain);
    await verify(network, config).catch(explain);
    return network;
  } finally {
    for (const namespace of [hub, ...nodes]) namespace.release();
  }
}
