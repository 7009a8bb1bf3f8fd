import type { Endpoint, MemberAddress } from '../mysql/members.ts';

/** The names that manifests, operator and drills share on Kubernetes. */

/** The default namespace. */
export const DEFAULT_NAMESPACE = 'holdfast';

/** Workloads. Each name is also the value of {@link LABELS.component}, and that of any Service. */
export const WORKLOADS = {
  mysql: 'mysql',
  redis: 'redis',
  /** Has no pods where the Redis servers are independent. */
  sentinel: 'sentinel',
  web: 'web',
  edge: 'edge',
  operator: 'operator',
  /** The maintenance reconciler. Absent up to release 0.3.0, and in further shards. */
  maintenance: 'maintenance',
  /** The MySQL endpoint for applications. */
  gateway: 'gateway',
  /** Only where the settings name a repository. */
  backup: 'backup',
} as const;

/** One of {@link WORKLOADS}. */
export type Workload = keyof typeof WORKLOADS;

/**
 * Labels. Only Services select by the last two: a pod without them gets no clients, but is not
 * replaced.
 */
export const LABELS = {
  name: 'app.kubernetes.io/name',
  component: 'app.kubernetes.io/component',
  /** `yes` at first; the operator sets `no` on a pod that does not answer. */
  inService: 'holdfast/in-service',
  /** `primary` or `replica`; the operator sets it on MySQL's pods. */
  role: 'holdfast/role',
} as const;

/** The value of {@link LABELS.name} on everything. */
export const APP = 'holdfast';

/** Annotations. */
export const ANNOTATIONS = {
  /** On a workload: its count in the settings. The operator scales it whenever this changes. */
  initialReplicas: 'holdfast/initial-replicas',
  /** On such a Deployment: version 0.1.0 has scaled it. Newer ones note that in their ConfigMap. */
  scaled: 'holdfast/scaled',
  /**
   * On a MySQL pod, set to `yes` by a person: its node is lost, so pod and claim may be replaced.
   */
  replace: 'holdfast/replace',
  /** On the lease: `yes` while a person has paused the operators. */
  paused: 'holdfast/paused',
  /** On the claim of a MySQL member: it has held data. */
  initialized: 'holdfast/initialised',
  /** On a pod: a digest of its configuration. A change rolls the pods out. */
  checksum: 'holdfast/configuration',
  /** On a MySQL pod: the setting `cluster.domain`, for the CLI. Absent before 0.3.0. */
  clusterDomain: 'holdfast/cluster-domain',
} as const;

/**
 * kubectl's copy of an applied object, with all values of a Secret. `kubectl apply --prune` deletes
 * only objects that have this annotation.
 */
export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

/** Services for all clients of MySQL, which select by {@link LABELS.role}. */
export const ROLE_SERVICES = { primary: 'mysql-primary', replicas: 'mysql-replicas' } as const;

/** The ClusterIP Service of the Koa pods that are ready. */
export const WEB_READY_SERVICE = 'web-ready';

/**
 * The field manager of what the operator and the CLI write. Flux reverts fields whose manager is
 * kubectl.
 */
export const FIELD_MANAGER = 'holdfast';

/**
 * The Secret with all passwords, which the operator makes. Its keys are these and the values of
 * USERS.
 */
export const SECRET = {
  name: 'holdfast-passwords',
  root: 'root',
  redis: 'redis',
  redisService: 'redis_service',
  cookie: 'cookie',
} as const;

/**
 * The Secret in which the operator keeps certificates, and renews them: those of the servers in
 * {@link CERTIFIED}, and that of the authority that has signed them, with its key. Where
 * cert-manager makes MySQL's certificate, that one is in another Secret.
 */
export const CERTIFICATE_SECRET = { name: 'holdfast-tls', ca: 'ca.crt', caKey: 'ca.key' } as const;

/**
 * The servers that have a certificate, and under which names it stands in the Secret. Each has its
 * own, so that a thief in one of them cannot pretend to be another.
 */
export const CERTIFIED = {
  mysql: { certificate: 'tls.crt', key: 'tls.key' },
  redis: { certificate: 'redis.crt', key: 'redis.key' },
  sentinel: { certificate: 'sentinel.crt', key: 'sentinel.key' },
  gateway: { certificate: 'gateway.crt', key: 'gateway.key' },
} as const;
/** One of {@link CERTIFIED}. */
export type CertifiedServer = keyof typeof CERTIFIED;

/** The directory with a server's certificate in its pods. */
const TLS_PATH = '/etc/holdfast-tls';
/** The files there: the authority's certificate, and the server's own with its key. */
export const TLS_FILES = {
  ca: `${TLS_PATH}/ca.crt`,
  certificate: `${TLS_PATH}/tls.crt`,
  key: `${TLS_PATH}/tls.key`,
} as const;

/** Asks a Redis server or a Sentinel, in its own pod. */
export const REDIS_CLI = `redis-cli --tls --cacert ${TLS_FILES.ca}`;

/**
 * The Secret that a person makes for backups: BACKUP_PASSWORD, and the credentials of their server
 * as restic reads them, such as AWS_ACCESS_KEY_ID.
 */
export const BACKUP_SECRET = 'holdfast-backup';
/** Its keys are also files here, for credentials that restic reads only from a file. */
export const BACKUP_SECRET_PATH = '/etc/holdfast-backup';

/** The directory with the passwords of MySQL's accounts in its pods, one file for each key. */
export const PASSWORDS_PATH = '/etc/holdfast-passwords';

/** Made and owned by the operator. */
export const STATE_CONFIG_MAP = 'holdfast-state';
/** The keys of {@link STATE_CONFIG_MAP} that others read. */
export const STATE_KEYS = {
  /** The Redis servers, as in REDIS_SERVERS. The web pods mount it. */
  redis: 'redis-servers',
  /** The Sentinels, as in REDIS_SENTINELS. The web pods mount it. */
  sentinel: 'redis-sentinels',
  /** The {@link generationsOf} the two StatefulSets for which the Sentinels were last updated. */
  reconciled: 'sentinels-reconciled',
} as const;
/** Made and owned by the operator. */
export const LEASE = 'holdfast-operator';

/** Holds the operation record of the maintenance reconciler. */
export const MAINTENANCE_CONFIG_MAP = 'holdfast-maintenance';
/** Held by the reconciler that acts. */
export const MAINTENANCE_LEASE = 'holdfast-maintenance';

/** Has the login of a migration's source. `holdfast migrate start` creates it. */
export const MIGRATION_SECRET = 'holdfast-migration';

/** Ports inside the cluster. */
export const PORTS = {
  mysql: 3306,
  mysqlAdmin: 33_062,
  gateway: 3306,
  gatewayRead: 3307,
  gatewayMetrics: 9090,
  redis: 6379,
  sentinel: 26_379,
  web: 8080,
  webMetrics: 9090,
  edge: 8080,
  edgeHealth: 8081,
  edgeHttps: 8443,
  operator: 8080,
  backup: 8080,
  maintenance: 9090,
  /** On loopback, in the reconciler's pod. */
  follower: 9091,
} as const;

/** The number of MySQL members, and the default numbers of Redis servers and Sentinels. */
export const COUNTS = { mysql: 3, redis: 3, sentinel: 3 } as const;

/**
 * The most Redis servers, and the most Sentinels. Services and certificates cover all of them from
 * the start, so that scaling waits neither for a DNS cache nor for a new certificate.
 */
export const MAX_REDIS_PODS = 9;

/** The workloads that can be scaled, and their kinds. */
export const SCALED = {
  web: 'deployment',
  edge: 'deployment',
  redis: 'statefulset',
  sentinel: 'statefulset',
} as const;
/** One of {@link SCALED}. */
export type ScaledWorkload = keyof typeof SCALED;

/** Identifies the specs of some workloads. It changes when one of them is scaled or updated. */
export const generationsOf = (
  workloads: readonly {
    readonly metadata: { readonly uid: string; readonly generation?: number };
  }[],
): string =>
  workloads.map(({ metadata }) => `${metadata.uid}/${metadata.generation ?? 0}`).join(' ');

/** The label of the nodes that have an edge, with a NodePort. */
export const EDGE_NODE_LABEL = { key: 'holdfast/edge', value: 'yes' } as const;

/** The label with the zone of a node. */
export const ZONE_LABEL = 'topology.kubernetes.io/zone';

/** The default domain of a cluster. Names with it are looked up once. */
export const CLUSTER_DOMAIN = 'cluster.local';

/** The variable of the setting `cluster.domain`. The operator's containers have it, too. */
export const CLUSTER_DOMAIN_VARIABLE = 'HOLDFAST_CLUSTER_DOMAIN';

const ownDomain = (): string => process.env[CLUSTER_DOMAIN_VARIABLE] ?? CLUSTER_DOMAIN;

/** `mysql-0`, … */
export const podNames = (
  workload: keyof typeof COUNTS,
  count: number = COUNTS[workload],
): readonly string[] =>
  Array.from({ length: count }, (_, index) => `${WORKLOADS[workload]}-${index}`);

/**
 * A Service's name in full.
 * @param domain of the cluster. Default, here and below: that of the pod in which this runs
 */
export const serviceHost = (service: string, namespace: string, domain = ownDomain()): string =>
  `${service}.${namespace}.svc.${domain}`;

/** A member's host name. Our own pods resolve it to a ClusterIP: see charts-ts/member-hosts.ts. */
export const memberHost = (pod: string, namespace: string, domain?: string): string =>
  `${pod}.${serviceHost(WORKLOADS.mysql, namespace, domain)}`;

/** All members. */
export const membersIn = (namespace: string, domain?: string): readonly MemberAddress[] =>
  podNames('mysql').map((name) => ({
    name,
    host: memberHost(name, namespace, domain),
    port: PORTS.mysql,
    adminPort: PORTS.mysqlAdmin,
  }));

/**
 * Redis servers or Sentinels. Each has a Service, so its name resolves also while the pod is away.
 */
export const redisEndpoints = (
  namespace: string,
  workload: 'redis' | 'sentinel',
  count: number,
  domain?: string,
): readonly (Endpoint & { readonly name: string })[] =>
  podNames(workload, count).map((name) => ({
    name,
    host: serviceHost(name, namespace, domain),
    port: PORTS[workload],
  }));

/** The same as the service takes them: HOST:PORT, separated by commas. */
export const redisAddresses = (
  namespace: string,
  workload: 'redis' | 'sentinel',
  count: number,
  domain?: string,
): string =>
  redisEndpoints(namespace, workload, count, domain)
    .map(({ host, port }) => `${host}:${port}`)
    .join(',');

/** All names by which clients reach some Services. `*` stands for a pod. */
const namesOf = (services: readonly string[], namespace: string): readonly string[] =>
  services.flatMap((name) => [
    name,
    `${name}.${namespace}`,
    `${name}.${namespace}.svc`,
    serviceHost(name, namespace),
  ]);

/** The names by which clients reach each server that has a certificate. */
export const certifiedNames = (namespace: string): Record<CertifiedServer, readonly string[]> => ({
  mysql: namesOf([`*.${WORKLOADS.mysql}`, ...Object.values(ROLE_SERVICES)], namespace),
  gateway: namesOf([WORKLOADS.gateway], namespace),
  redis: redisEndpoints(namespace, 'redis', MAX_REDIS_PODS).map(({ host }) => host),
  sentinel: redisEndpoints(namespace, 'sentinel', MAX_REDIS_PODS).map(({ host }) => host),
});
