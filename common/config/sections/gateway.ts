import { Type, type Static } from '@sinclair/typebox';
import { MAX_GATEWAYS } from '../../names.ts';
import {
  choice,
  integer,
  objectName,
  resources,
  section,
  text,
  type Platform,
  type Violation,
} from '../kinds.ts';
import { stringMap } from '../kubernetes-kinds.ts';
import { missingShards } from './databases.ts';

/** The maximum number of gateways that fit in a local stack's port range. */
const MAX_LOCAL = 3;
/** The offsets of the default gateway ports from `local.basePort`. */
const OFFSETS = { port: 6, readPort: 7 } as const;

const port = (name: keyof typeof OFFSETS, use: string): ReturnType<typeof integer> =>
  integer(0, [0, 65_535], {
    description: `Port on 127.0.0.1 for ${use}; 0 means \`local.basePort\` + ${OFFSETS[name]}.`,
    needsRestart: true,
    platform: 'local',
  });

/** The settings that this section's functions read. */
interface Settings extends Record<'databases' | 'accounts', Parameters<typeof missingShards>[0]> {
  readonly gateway: Static<typeof gateway>;
  readonly local: { readonly port: number; readonly basePort: number };
  readonly mysql: { readonly shards: number; readonly binlogCompatibility: boolean };
  readonly logLevel: string;
}

/** Returns the local stack's read-write or read-only gateway port. */
export const gatewayPort = (settings: Settings, name: keyof typeof OFFSETS): number =>
  settings.gateway[name] || settings.local.basePort + OFFSETS[name];

const DNS_LABEL = '[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?';
const LABEL_PART = '[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?';

/** Selects the pods that the NetworkPolicy allows to connect to the gateway. */
const clients = section(
  {
    namespaces: Type.Unsafe<string[]>({
      type: 'array',
      items: { type: 'string', pattern: `^${DNS_LABEL}$`, expected: 'the name of a namespace' },
      default: [],
      expected: 'a list of namespaces',
      normalize: (value: unknown) =>
        typeof value === 'string' ? value.split(/[\s,]+/).filter((name) => name !== '') : value,
      description: 'Namespaces whose pods may connect to the gateway. Empty: all namespaces.',
    }),
    podLabel: text('', {
      description: 'A label that those pods must have, as `KEY=VALUE`. Empty: all pods.',
      pattern: `^((${DNS_LABEL}(\\.${DNS_LABEL})*/)?${LABEL_PART}=${LABEL_PART})?$`,
      expected: 'one label such as app=shop',
    }),
  },
  'kubernetes',
);

/** `gateway`: the MySQL endpoint for applications. */
export const gateway = section({
  replicas: integer(2, [0, MAX_GATEWAYS], {
    description: `Number of gateway processes or pods, at least 2; locally at most ${MAX_LOCAL}. 0 disables the gateway.`,
    needsRestart: true,
  }),
  port: port('port', 'reads and writes'),
  readPort: port('readPort', 'reads from replicas'),
  holdSeconds: integer(45, [1, 3600], {
    description: 'How long a session waits for a primary before it is closed, seconds.',
  }),
  graceSeconds: integer(120, [0, 86_400], {
    description:
      'How long a stopping gateway serves its open connections, seconds. Set it above the connection lifetime of your pools. `holdfast stop` does not wait for it.',
  }),
  staleReadSeconds: integer(300, [0, 86_400], {
    description:
      'How stale the data on the read port may be while there is no primary, seconds. 0: reads wait for a primary.',
  }),
  flowControlSeconds: integer(2, [0, 3600], {
    description:
      'The gateway slows the sessions that write most, so that a replica can take over within this time, seconds. 0 turns flow control off.',
  }),
  warmingPercent: integer(20, [0, 100], {
    description:
      "The percentage of the write port's reads that the gateway repeats on the replicas, to keep their buffer pools warm. 0 turns warming off.",
  }),
  tls: section({
    certificate: text('', {
      description:
        'Path of the PEM certificate for clients. Empty: a generated one, whose CA is `gateway-tls/ca.pem` in the data directory.',
      platform: 'local',
    }),
    key: text('', {
      description: 'Path of its private key. Empty: it is in the same file.',
      platform: 'local',
    }),
    secret: objectName(
      'Secret',
      'A Secret with `tls.crt` and `tls.key` for clients, as cert-manager writes it. Empty: the operator issues a certificate.',
      'kubernetes',
    ),
  }),
  service: choice('ClusterIP', ['ClusterIP', 'NodePort', 'LoadBalancer'], {
    description:
      'Type of the Service `gateway`. With `NodePort` or `LoadBalancer`, the NetworkPolicy admits every address.',
    platform: 'kubernetes',
  }),
  serviceAnnotations: stringMap('annotations', 'Annotations of that Service.'),
  clients,
  resources: resources('a gateway container', '150m', '384Mi'),
});

/** The variables that a gateway applies without a restart, on both platforms. */
export const liveVariables = (settings: Settings): Readonly<Record<string, string>> => ({
  LOG_LEVEL: settings.logLevel,
  GATEWAY_STALE_READ_SECONDS: String(settings.gateway.staleReadSeconds),
  GATEWAY_FLOW_CONTROL_SECONDS: String(settings.gateway.flowControlSeconds),
  GATEWAY_WARMING_PERCENT: String(settings.gateway.warmingPercent),
  GATEWAY_GTID_TAGS: settings.mysql.binlogCompatibility ? 'no' : 'yes',
});

/** Returns the warning that `holdfast synth` prints for a gateway that is exposed outside the cluster. */
export const gatewayWarnings = ({ gateway: { service } }: Settings): readonly string[] =>
  service === 'ClusterIP'
    ? []
    : [
        `gateway.service is ${service}: anyone who reaches ${service === 'NodePort' ? 'a node' : 'the load balancer'} can try to log in to MySQL. Restrict the source addresses, and set requireTls: see docs/guides/platforms.md.`,
      ];

export function* gatewayViolations(
  settings: Settings,
  platform: Platform,
  portSpan: number,
): Generator<Violation> {
  const { gateway: given, local } = settings;
  for (const reason of missingShards(settings.databases, settings.mysql.shards))
    yield ['databases', reason];
  for (const reason of missingShards(settings.accounts, settings.mysql.shards))
    yield ['accounts', reason];
  if (given.replicas === 1)
    yield [
      'gateway.replicas',
      '1 is not highly available: MySQL is unreachable while the gateway restarts. Set at least 2, or 0 for no gateway',
    ];
  const hasClients = given.clients.namespaces.length > 0 || given.clients.podLabel !== '';
  // Traffic from outside can arrive with a node's address, so no policy admits only that traffic.
  if (platform === 'kubernetes' && given.service !== 'ClusterIP' && hasClients)
    yield [
      'gateway.service',
      `${given.service} admits every address, so gateway.clients would restrict nothing: remove gateway.clients, or use ClusterIP`,
    ];
  if (platform !== 'local' || given.replicas === 0) return;
  if (given.replicas > MAX_LOCAL)
    yield [
      'gateway.replicas',
      `${given.replicas} is too many: the port range of a local stack has room for ${MAX_LOCAL}`,
    ];
  if (gatewayPort(settings, 'readPort') === gatewayPort(settings, 'port'))
    yield ['gateway.readPort', 'it must differ from gateway.port'];
  for (const name of ['port', 'readPort'] as const) {
    const offset = given[name] - local.basePort;
    const isInRange = offset >= 0 && offset < portSpan && offset !== OFFSETS[name];
    if (given[name] === local.port || isInRange)
      yield [`gateway.${name}`, `${given[name]} is another port of the stack: choose a free one`];
  }
}
