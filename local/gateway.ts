import { pathFrom } from '../common/command.ts';
import { LOOPBACK } from '../common/names.ts';
import { gatewayPort } from '../config/sections/gateway.ts';
import type { Settings } from '../config/settings.ts';
import { readCertificate, type PemFiles } from '../servers/certificate.ts';
import { requireFree } from './stack/free-ports.ts';
import { portsFrom } from './stack/layout.ts';

/* The MySQL gateway on one machine. */

/** Where applications connect. */
export interface GatewayAddress {
  readonly host: string;
  readonly port: number;
  readonly readPort: number;
}

/** Undefined: the gateway is off. */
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

/** Absolute paths. Both are empty without TLS. */
export const gatewayCertificate = ({ gateway: { tls } }: Settings): PemFiles =>
  tls.certificate === ''
    ? { certificate: '', key: '' }
    : {
        certificate: pathFrom(tls.certificate),
        key: pathFrom(tls.key === '' ? tls.certificate : tls.key),
      };

/**
 * Checks what the gateways need. They share their ports, so they would not notice another stack.
 * @throws Problem
 */
export async function checkGateway(settings: Settings): Promise<void> {
  const { gateway, local } = settings;
  if (gateway.replicas === 0) return;
  const files = gatewayCertificate(settings);
  if (files.certificate !== '') readCertificate(files);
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
