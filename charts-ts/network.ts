import type { V1NetworkPolicyPeer, V1NetworkPolicyPort } from '@kubernetes/client-node';
import type { Settings } from '../common/config/settings.ts';
import { PORTS, WORKLOADS, type Workload } from '../common/deployment/kubernetes.ts';
import { metaOf, selectorOf, type Manifest } from './objects.ts';

/**
 * Clients that are not holdfast workloads.
 * - `anyone`: clients outside the cluster.
 * - `node`: the pod's own node, which no NetworkPolicy can block.
 * - `mysql-client`, `metrics-client`: pods whose {@link CLIENT_LABEL} is `mysql` or `metrics`. For
 * MySQL their namespace needs the same label, because a user who can create pods can label those
 * pods, but not the namespace.
 * - `application`: the pods that `gateway.clients` selects.
 */
type Client = 'anyone' | 'node' | 'mysql-client' | 'metrics-client' | 'application';

/**
 * Servers that are not holdfast workloads. Such a server might run outside any pod, so
 * NetworkPolicies match only its port.
 */
type Server =
  | 'other-site'
  | 'name-server'
  | 'api-server'
  | 'repository'
  | 'identity-provider'
  | 'keepalived';

/** The label of pods, and namespaces, that may use MySQL or the metrics. */
export const CLIENT_LABEL = 'holdfast/client';

/** Which pods may use the gateway. */
type Applications = Settings['gateway']['clients'];
const ANY_POD: Applications = { namespaces: [], podLabel: '' };

/** An allowed connection. */
export interface Connection {
  readonly from: Workload | Client;
  readonly to: Workload | Server;
  readonly port: number;
  readonly protocol?: 'UDP';
  readonly why: string;
}

const ALL = Object.values(WORKLOADS).filter((name) => name !== 'backup' && name !== 'reader');

/**
 * A workload's connections to DNS. NetworkPolicies match the port of the DNS pods instead of their
 * Service's, and on OpenShift that port is 5353.
 */
const names = (from: Workload): readonly Connection[] =>
  [53, 5353].flatMap((port): Connection[] => [
    { from, to: 'name-server', port, protocol: 'UDP', why: 'DNS' },
    { from, to: 'name-server', port, why: 'DNS over TCP' },
  ]);

/**
 * The connections that the NetworkPolicies always allow. {@link connectionsFor} adds those that
 * depend on settings.
 */
export const CONNECTIONS: readonly Connection[] = [
  ...ALL.flatMap(names),
  { from: 'mysql', to: 'mysql', port: PORTS.mysql, why: 'replication and CLONE' },
  {
    from: 'mysql',
    to: 'mysql',
    port: PORTS.mysqlAdmin,
    why: 'health checks between members',
  },
  { from: 'redis', to: 'redis', port: PORTS.redis, why: 'replication' },
  { from: 'redis', to: 'sentinel', port: PORTS.sentinel, why: 'master discovery and handover' },
  { from: 'sentinel', to: 'redis', port: PORTS.redis, why: 'monitoring and failover' },
  { from: 'sentinel', to: 'sentinel', port: PORTS.sentinel, why: 'quorum and master discovery' },
  { from: 'web', to: 'mysql', port: PORTS.mysql, why: 'reads and writes' },
  { from: 'web', to: 'redis', port: PORTS.redis, why: 'cached responses' },
  { from: 'web', to: 'sentinel', port: PORTS.sentinel, why: 'master discovery' },
  { from: 'edge', to: 'web', port: PORTS.web, why: 'requests' },
  { from: 'gateway', to: 'mysql', port: PORTS.mysql, why: 'sessions of applications' },
  {
    from: 'operator',
    to: 'mysql',
    port: PORTS.mysql,
    why: 'schema migrations, and a test login of the replication user',
  },
  {
    from: 'operator',
    to: 'mysql',
    port: PORTS.mysqlAdmin,
    why: 'monitoring, fencing, promotion and re-seeding',
  },
  { from: 'operator', to: 'mysql', port: PORTS.syncProxy, why: 'status of the sync proxy' },
  { from: 'operator', to: 'operator', port: PORTS.operator, why: 'status of the Lease holder' },
  { from: 'operator', to: 'sentinel', port: PORTS.sentinel, why: 'quorum and peers after scaling' },
  { from: 'operator', to: 'web', port: PORTS.web, why: 'health check' },
  { from: 'operator', to: 'edge', port: PORTS.edgeHealth, why: 'health check' },
  { from: 'operator', to: 'gateway', port: PORTS.gatewayMetrics, why: 'self-test and metrics' },
  {
    from: 'maintenance',
    to: 'mysql',
    port: PORTS.mysql,
    why: 'declared databases, new shards and migrations',
  },
  { from: 'maintenance', to: 'operator', port: PORTS.operator, why: 'status' },
  {
    from: 'anyone',
    to: 'edge',
    port: PORTS.edge,
    why: 'clients, through the NodePort or the load balancer',
  },
  {
    from: 'mysql-client',
    to: 'mysql',
    port: PORTS.mysql,
    why: 'other clients, through mysql-primary and mysql-replicas',
  },
  { from: 'application', to: 'gateway', port: PORTS.gateway, why: 'reads and writes' },
  { from: 'application', to: 'gateway', port: PORTS.gatewayRead, why: 'reads from replicas' },
  { from: 'metrics-client', to: 'gateway', port: PORTS.gatewayMetrics, why: 'metrics' },
  { from: 'metrics-client', to: 'web', port: PORTS.webMetrics, why: 'metrics' },
  { from: 'metrics-client', to: 'operator', port: PORTS.operator, why: 'metrics and status' },
  { from: 'metrics-client', to: 'maintenance', port: PORTS.maintenance, why: 'metrics' },
  { from: 'node', to: 'mysql', port: PORTS.syncProxy, why: 'probe' },
  { from: 'node', to: 'web', port: PORTS.web, why: 'probe' },
  { from: 'node', to: 'edge', port: PORTS.edgeHealth, why: 'probe' },
  { from: 'node', to: 'operator', port: PORTS.operator, why: 'probe' },
  { from: 'node', to: 'gateway', port: PORTS.gatewayMetrics, why: 'probe' },
];

/** The additional connections that are allowed when backups are enabled. */
export const BACKUP_CONNECTIONS: readonly Connection[] = [
  {
    from: 'backup',
    to: 'mysql',
    port: PORTS.mysql,
    why: 'binary logs, full backups and verification',
  },
  { from: 'operator', to: 'backup', port: PORTS.backup, why: 'events' },
  { from: 'metrics-client', to: 'backup', port: PORTS.backup, why: 'metrics' },
  { from: 'node', to: 'backup', port: PORTS.backup, why: 'probe' },
];

/** The additional connections that are allowed while there are readers. */
export const READER_CONNECTIONS: readonly Connection[] = [
  { from: 'reader', to: 'mysql', port: PORTS.mysql, why: 'CLONE, and comparing GTID sets' },
  { from: 'reader', to: 'gateway', port: PORTS.gateway, why: 'replication' },
  { from: 'application', to: 'reader', port: PORTS.reader, why: 'reports' },
  { from: 'operator', to: 'reader', port: PORTS.readerStatus, why: 'events' },
  { from: 'metrics-client', to: 'reader', port: PORTS.readerStatus, why: 'metrics' },
  { from: 'node', to: 'reader', port: PORTS.readerStatus, why: 'probe' },
];

/** The additional connection that `monitoring.mysqlExporter` allows. */
export const EXPORTER_CONNECTION: Connection = {
  from: 'metrics-client',
  to: 'mysql',
  port: PORTS.mysqlExporter,
  why: 'metrics of mysqld_exporter',
};

const HTTPS_CONNECTION: Connection = {
  from: 'anyone',
  to: 'edge',
  port: PORTS.edgeHttps,
  why: 'HTTPS clients',
};

const EXTERNAL_GATEWAY_CONNECTIONS: readonly Connection[] = [PORTS.gateway, PORTS.gatewayRead].map(
  (port) => ({
    from: 'anyone',
    to: 'gateway',
    port,
    why: 'clients, through the NodePort or the load balancer',
  }),
);

/**
 * The ports that a pod needs to obtain cloud credentials: 443 for token services, and the others
 * for the credential agents on EKS and GKE nodes.
 */
const IDENTITY_PORTS = [443, 80, 988];

/**
 * A `swift:` location names no server: Keystone's address is in the Secret, and Swift's in Keystone's
 * catalog. These are the ports of HTTPS, of Keystone and of Swift's proxy.
 */
const OPENSTACK_PORTS = [443, 5000, 8080];

function toRepository(
  from: Workload,
  { repository, serviceAccount }: Settings['backup' | 'restore'],
): readonly Connection[] {
  if (repository === '') return [];
  const identity = (serviceAccount === '' ? [] : IDENTITY_PORTS).map((port): Connection => ({
    from,
    to: 'identity-provider',
    port,
    why: 'cloud credentials',
  }));
  const ports = repository.startsWith('swift:') ? OPENSTACK_PORTS : [portIn(repository)];
  const storage = ports.map((port): Connection => ({
    from,
    to: 'repository',
    port,
    why: 'backups',
  }));
  return [...storage, ...identity];
}

/** Within one cluster, policies see the pod's port instead of a NodePort. */
const toOtherSite = (peerPort: number): readonly Connection[] =>
  [...new Set([peerPort, PORTS.gateway])].flatMap((port): Connection[] => [
    { from: 'mysql', to: 'other-site', port, why: 'replication and CLONE' },
    { from: 'gateway', to: 'other-site', port, why: "a standby's write port" },
    { from: 'operator', to: 'other-site', port, why: 'its role and its GTID set' },
  ]);

/** All network connections that the NetworkPolicies allow with these settings. */
export const connectionsFor = ({
  backup,
  restore,
  edge,
  gateway,
  monitoring,
  readers,
  site,
  cluster,
  databaseOnly,
}: Settings): readonly Connection[] => [
  ...CONNECTIONS,
  ...cluster.apiServerPorts.flatMap((port): Connection[] => [
    { from: 'operator', to: 'api-server', port, why: 'Kubernetes API' },
    { from: 'maintenance', to: 'api-server', port, why: 'Kubernetes API' },
  ]),
  ...(edge.tls.secret === '' ? [] : [HTTPS_CONNECTION]),
  ...(gateway.service === 'ClusterIP' ? [] : EXTERNAL_GATEWAY_CONNECTIONS),
  ...(edge.virtualIp.enabled && !databaseOnly
    ? [
        {
          from: 'operator',
          to: 'keepalived',
          port: edge.virtualIp.statusPort,
          why: 'events',
        } as const,
      ]
    : []),
  ...(backup.enabled
    ? [...names('backup'), ...BACKUP_CONNECTIONS, ...toRepository('backup', backup)]
    : []),
  ...(readers.replicas > 0 ? [...names('reader'), ...READER_CONNECTIONS] : []),
  ...(monitoring.mysqlExporter ? [EXPORTER_CONNECTION] : []),
  ...(site.peerPort === 0 ? [] : toOtherSite(site.peerPort)),
  ...toRepository('mysql', restore),
];

/** The port in a repository's address, such as `s3:https://SERVER:9000/BUCKET`. */
function portIn(repository: string): number {
  const place = repository.replace(/^[^:]+:/, '');
  const url = URL.parse(place.includes('://') ? place : `https://${place}`);
  const { port = '', protocol } = url ?? {};
  if (port !== '') return Number(port);
  return protocol === 'http:' ? 80 : 443;
}

/**
 * Omits an empty list. The API server would drop it, and every apply would then report a change.
 */
const unlessEmpty = (key: string, list: readonly unknown[]): object =>
  list.length === 0 ? {} : { [key]: list };

/** Policies that allow these connections, and no others. */
export function policiesFor(
  connections: readonly Connection[],
  applications: Applications = ANY_POD,
): readonly Manifest[] {
  const header = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' };
  const policyTypes = ['Ingress', 'Egress'];
  const policyOf = (workload: Workload): Manifest => ({
    ...header,
    metadata: metaOf(workload),
    spec: {
      podSelector: { matchLabels: selectorOf(workload) },
      policyTypes,
      ...unlessEmpty(
        'ingress',
        rules(
          connections.filter(({ from, to }) => to === workload && from !== 'node'),
          'from',
          applications,
        ),
      ),
      ...unlessEmpty(
        'egress',
        rules(
          connections.filter(({ from }) => from === workload),
          'to',
          applications,
        ),
      ),
    },
  });
  const metadata = { name: 'nothing-else' };
  const workloads = (Object.keys(WORKLOADS) as Workload[]).filter((workload) =>
    connections.some(({ from, to }) => from === workload || to === workload),
  );
  return [
    { ...header, metadata, spec: { podSelector: {}, policyTypes } },
    ...workloads.map(policyOf),
  ];
}

/** One rule for each peer, with all its ports. */
function rules(
  connections: readonly Connection[],
  side: 'from' | 'to',
  applications: Applications,
): readonly object[] {
  const parties = [...new Set(connections.map((connection) => connection[side]))];
  return parties.map((party) => {
    const ports = connections.filter((connection) => connection[side] === party).map(portOf);
    const peer = party === 'application' ? applicationPeer(applications) : peerOf(party);
    return { ...(peer === undefined ? {} : { [side]: [peer] }), ports };
  });
}

const portOf = ({ port, protocol }: Connection): V1NetworkPolicyPort => ({
  port,
  protocol: protocol ?? 'TCP',
});

function applicationPeer({ namespaces, podLabel }: Applications): V1NetworkPolicyPeer {
  const named = { key: 'kubernetes.io/metadata.name', operator: 'In', values: namespaces };
  const [key = '', value = ''] = podLabel.split('=');
  return {
    namespaceSelector: namespaces.length === 0 ? {} : { matchExpressions: [named] },
    ...(podLabel === '' ? {} : { podSelector: { matchLabels: { [key]: value } } }),
  };
}

/**
 * The NetworkPolicy peer that selects one end of a connection, or undefined to allow any address.
 */
function peerOf(party: Connection['from'] | Connection['to']): V1NetworkPolicyPeer | undefined {
  const isWorkload = (name: string): name is Workload => Object.hasOwn(WORKLOADS, name);
  if (isWorkload(party)) return { podSelector: { matchLabels: selectorOf(party) } };
  const client = /^(.*)-client$/.exec(party)?.[1];
  if (client === undefined) return undefined;
  const labelled = { matchLabels: { [CLIENT_LABEL]: client } };
  return { namespaceSelector: client === 'mysql' ? labelled : {}, podSelector: labelled };
}
