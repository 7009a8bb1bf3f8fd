import type { Static } from '@sinclair/typebox';
import { integer, section, text, type Platform, type Violation } from '../kinds.ts';

/** `edge.tls`: HTTPS for clients. */
export const https = section({
  certificate: text('', {
    description:
      'Path of the PEM file with the certificate for HTTPS, followed by its intermediates. Empty disables HTTPS.',
    platform: 'local',
  }),
  key: text('', {
    description:
      'Path of the PEM file with its private key. Empty: the key is in the certificate file.',
    platform: 'local',
  }),
  port: integer(8443, [1, 65_535], {
    description: 'Port of HTTPS on 127.0.0.1.',
    platform: 'local',
  }),
  secret: text('', {
    description:
      'A Secret with `tls.crt` and `tls.key` for HTTPS, as cert-manager writes it. Empty disables HTTPS.',
    pattern: '^([a-z0-9][a-z0-9.-]*)?$',
    expected: 'the name of a Secret',
    platform: 'kubernetes',
  }),
  nodePort: integer(30_443, [30_000, 32_767], {
    description: 'Port of HTTPS on the nodes, for a NodePort.',
    platform: 'kubernetes',
  }),
});

/** The settings that this section's functions read. */
interface Settings {
  readonly edge: {
    readonly tls: Static<typeof https>;
    readonly service: string;
    readonly nodePort: number;
  };
  readonly local: { readonly port: number; readonly basePort: number };
}

/** @param portSpan the number of ports that the local stack uses, starting at `local.basePort` */
export function* httpsViolations(
  { edge, local }: Settings,
  platform: Platform,
  portSpan: number,
): Generator<Violation> {
  const { certificate, key, port, secret, nodePort } = edge.tls;
  if (platform === 'kubernetes') {
    if (secret !== '' && edge.service === 'NodePort' && nodePort === edge.nodePort)
      yield ['edge.tls.nodePort', `${nodePort} is also edge.nodePort: choose another port`];
    return;
  }
  if (certificate === '') {
    if (key !== '') yield ['edge.tls.key', 'a key needs its certificate: set edge.tls.certificate'];
    return;
  }
  const last = local.basePort + portSpan - 1;
  if (port === local.port)
    yield ['edge.tls.port', `${port} is also local.port: choose another port`];
  if (port >= local.basePort && port <= last)
    yield [
      'edge.tls.port',
      `${port} is in the range of local.basePort (${local.basePort} to ${last}): choose another port`,
    ];
}
