import { integer, section, text, type Platform } from '../kinds.ts';
import type { Violation } from '../rules.ts';
import type { Settings } from '../schema.ts';

/** The port range of a local stack has room for so many. */
const MAX_GATEWAYS = 3;

const port = (value: number, description: string): ReturnType<typeof integer> =>
  integer(value, [1, 65_535], { description, needsRestart: true });

/** `gateway`: the MySQL endpoint for applications. */
export const gateway = section(
  {
    replicas: integer(0, [0, MAX_GATEWAYS], {
      description: 'Number of gateway processes, at least 2; 0 disables the gateway.',
      needsRestart: true,
    }),
    port: port(13_306, 'Port on 127.0.0.1 for reads and writes.'),
    readPort: port(13_307, 'Port on 127.0.0.1 for reads from replicas.'),
    holdSeconds: integer(45, [1, 3600], {
      description: 'How long a session waits for a primary before it is closed, seconds.',
    }),
    tls: section({
      certificate: text('', {
        description: 'Path of the PEM certificate that lets clients use TLS. Empty: they cannot.',
      }),
      key: text('', { description: 'Path of its private key. Empty: it is in the same file.' }),
    }),
  },
  'local',
);

export function* gatewayViolations(
  { gateway: given, local }: Settings,
  platform: Platform,
  portSpan: number,
): Generator<Violation> {
  if (platform !== 'local' || given.replicas === 0) return;
  if (given.replicas === 1)
    yield ['gateway.replicas', '1 is not highly available: MySQL is unreachable while it restarts'];
  if (given.readPort === given.port) yield ['gateway.readPort', 'it must differ from gateway.port'];
  for (const name of ['port', 'readPort'] as const) {
    const offset = given[name] - local.basePort;
    if (given[name] === local.port || (offset >= 0 && offset < portSpan))
      yield [`gateway.${name}`, `${given[name]} is another port of the stack: choose a free one`];
  }
}
