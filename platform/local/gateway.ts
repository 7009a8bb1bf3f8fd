import { gatewayPort } from '../../common/config/sections/gateway.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { LOOPBACK } from '../../common/names.ts';
import { signalProcess } from '../../common/system/processes.ts';
import type { GatewayAddress } from '../status/view.ts';
import { requireFree } from './stack/free-ports.ts';
import { portsFrom } from './stack/layout.ts';

/* The MySQL gateway on one machine. */

/** The gateway's address, or undefined if the gateway is disabled. */
export const gatewayAddress = (settings: Settings): GatewayAddress | undefined =>
  settings.gateway.replicas === 0
    ? undefined
    : {
        host: LOOPBACK,
        port: gatewayPort(settings, 'port'),
        readPort: gatewayPort(settings, 'readPort'),
      };

/** The index of each gateway process. */
export const gatewayIndexes = ({ gateway }: Settings): readonly number[] =>
  Array.from({ length: gateway.replicas }, (_, index) => index);

/** The metrics endpoint of each gateway process. */
export const gatewayMetricsEndpoints = (settings: Settings): readonly Endpoint[] =>
  gatewayIndexes(settings).map((index) => ({
    host: LOOPBACK,
    port: portsFrom(settings.local.basePort).gatewayMetrics(index),
  }));

/**
 * Stops a gateway without its grace period. When the whole stack stops, clients have no other
 * gateway to move to.
 */
export function interruptGateway(pid: number): Promise<void> {
  signalProcess(pid, 'SIGINT');
  return Promise.resolve();
}

/**
 * Checks the gateways' ports. Gateways bind with SO_REUSEPORT, so they would not
 * notice another stack on the same port.
 * @throws Problem
 */
export async function checkGateway(settings: Settings): Promise<void> {
  const { gateway, local } = settings;
  if (gateway.replicas === 0) return;
  for (const name of ['port', 'readPort'] as const)
    await requireFree(
      [{ port: gatewayPort(settings, name), name: 'the gateway' }],
      `--set gateway.${name}=NUMBER`,
    );
  await requireFree(
    gatewayIndexes(settings).map((index) => ({
      port: portsFrom(local.basePort).gatewayMetrics(index),
      name: `gateway-${index}`,
    })),
  );
}
