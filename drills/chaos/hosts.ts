import type { Endpoint } from '../../common/mysql/members.ts';
import { LOOPBACK } from '../../common/names.ts';
import { LINK_SETTING } from '../../platform/local/stack/config.ts';
import {
  membersFrom,
  pathsIn,
  portsFrom,
  syncProxyPorts,
} from '../../platform/local/stack/layout.ts';
import { readRecord } from '../../platform/local/supervisor/record.ts';
import type { Stage } from '../scenario.ts';
import { GATEWAYS } from './fault-parts.ts';
import type { Hosts } from './network.ts';

/** The processes of a local stack that generated faults apply to. */
export function hostsOf({ stack, own }: Pick<Stage, 'stack' | 'own'>): Hosts {
  const { basePort, dataDir } = stack;
  const ports = portsFrom(basePort);
  const linkPort = own?.env[LINK_SETTING];
  const at = (name: string, port: number): Endpoint & { readonly name: string } => ({
    name,
    host: LOOPBACK,
    port,
  });
  const all = [
    // A link's port counts as that of the member to which it leads.
    ...(linkPort === undefined ? [basePort] : [basePort, Number(linkPort)])
      .flatMap(membersFrom)
      .flatMap(({ name, port, adminPort }) => [at(name, port), at(name, adminPort)]),
    ...syncProxyPorts(basePort),
    ...GATEWAYS.map((name, index) => at(name, ports.gatewayMetrics(index))),
    at('operator', ports.operator),
  ];
  return {
    listeners: Map.groupBy(all, ({ name }) => name),
    running: () => readRecord(pathsIn(dataDir).record)?.processes ?? [],
  };
}
