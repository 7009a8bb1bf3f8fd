import type { Endpoint, MemberAddress } from '../mysql/members.ts';
import type { WithEnvironment } from './shard-names.ts';

/** The names that manifests, operator and drills share on Kubernetes. */

/** The default namespace. */
export const DEFAULT_NAMESPACE = 'holdfast';

/** Workload names. Each is also the workload's {@link LABELS.component} and its Service's name. */
export const WORKLOADS = {
  mysql: 'mysql',
  redis: 'redis',
  /** Redis Sentinel. It has no pods unless the setting `redis.layer` is `sentinel`. */
  sentinel: 'sentinel',
  web: 'web',
  edge: 'edge',
  operator: 'operator',
  /** The controller that runs planned maintenance, such as upgrades. Only shard 0 has it. */
  maintenance: 'maintenance',
  /** The MySQL endpoint for applications. */
  gateway: 'gateway',
  /** Read-only copies outside the quorum. Only shard 0 has them. */
  reader: 'reader',
  /** Exists unless `backup.enabled` is false. */
  backup: 'backup',
} as const;

/** One of {@link WORKLOADS}. */
export type Workload = keyof typeof WORKLOADS;

/**
 * Label keys. `inService` and `role` appear in the selectors of Services, but not of Deployments or
 * StatefulSets. Changing these two labels therefore redirects traffic without causing the pod to be
 * replaced.
 */
export const LABELS = {
  name: 'app.kubernetes.io/name',
  component: 'app.kubernetes.io/component',
  /** Initially `yes`. The operator sets it to `no` on an unresponsive pod. */
  inService: 'holdfast/in-service',
  /** `primary` or `replica`; the operator sets it on MySQL's pods. */
  role: 'holdfast/role',
} as const;

/** The value of {@link LABELS.name} on every object. */
export const APP = 'holdfast';

/** The label selector for all objects of an installation, or for those of one component. */
export const labelSelector = (component?: string): string =>
  `${LABELS.name}=${APP}${component === undefined ? '' : `,${LABELS.component}=${component}`}`;

export const ANNOTATIONS = {
  /** A workload's configured replica count. The operator scales the workload when this changes. */
  initialReplicas: 'holdfast/initial-replicas',
  /**
   * An administrator sets this to `yes` on a MySQL pod whose node is lost, to allow replacing the
   * pod and its PersistentVolumeClaim.
   */
  replace: 'holdfast/replace',
  /** Set to `yes` on the leader election Lease while an administrator has paused the operator. */
  paused: 'holdfast/paused',
  /** Marks a MySQL member's PersistentVolumeClaim once it has held data. */
  initialized: 'holdfast/initialised',
  /** A digest of a pod's configuration. Changing it triggers a rollout. */
  checksum: 'holdfast/configuration',
  /** Exposes the setting `cluster.domain` to the CLI, on MySQL pods. */
  clusterDomain: 'holdfast/cluster-domain',
} as const;

/**
 * The annotation in which kubectl stores a copy of an applied object, including a Secret's values.
 * `kubectl apply --prune` deletes only objects that have it.
 */
export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

/** The Services for MySQL clients. They select pods by {@link LABELS.role}. */
export const ROLE_SERVICES = { primary: 'mysql-primary', replicas: 'mysql-replicas' } as const;

/** The ClusterIP Service of the Koa pods that are ready. */
export const WEB_READY_SERVICE = 'web-ready';

/**
 * The Kubernetes field manager for changes by the operator and the CLI. The name must differ from
 * kubectl's, because the GitOps tool Flux reverts fields that kubectl manages.
 */
export const FIELD_MANAGER = 'holdfast';

/**
 * The name and keys of the password Secret, which the operator creates. The Secret also has a key
 * for each MySQL account in USERS.
 */
export const SECRET = {
  name: 'holdfast-passwords',
  root: 'root',
  redis: 'redis',
  redisService: 'redis_service',
  cookie: 'cookie',
} as const;

/**
 * The Secret with the CA's certificate and key, and the certificates of the {@link CERTIFIED}
 * servers. The operator stores and renews the certificates. If cert-manager issues MySQL's
 * certificate, that certificate is in a separate Secret.
 */
export const CERTIFICATE_SECRET = { name: 'holdfast-tls', ca: 'ca.crt', caKey: 'ca.key' } as const;

/**
 * The Secret keys of each server's certificate and private key. Each kind of server has a separate
 * certificate, so that an attacker who compromises one server cannot impersonate another kind.
 */
export const CERTIFIED = {
  mysql: { certificate: 'tls.crt', key: 'tls.key' },
  redis: { certificate: 'redis.crt', key: 'redis.key' },
  sentinel: { certificate: 'sentinel.crt', key: 'sentinel.key' },
  gateway: { certificate: 'gateway.crt', key: 'gateway.key' },
  reader: { certificate: 'reader.crt', key: 'reader.key' },
} as const;
/** One of {@link CERTIFIED}. */
export type CertifiedServer = keyof typeof CERTIFIED;

/** The directory in the operator's pod with the servers' certificates, each as `SERVER.crt`. */
export const WATCHED_CERTIFICATES_PATH = '/etc/holdfast-certificates';

/** The files from which the backup pod learns its namespace and its Kubernetes cluster. */
export const POD_IDENTITY_FILES = {
  mountPath: '/etc/holdfast-identity',
  token: 'token',
  ca: 'ca.crt',
} as const;

/** The directory where a server's TLS files are mounted in its pods. */
const TLS_PATH = '/etc/holdfast-tls';
/** The paths in a pod of the CA certificate, and of the server's certificate and private key. */
export const TLS_FILES = {
  ca: `${TLS_PATH}/ca.crt`,
  certificate: `${TLS_PATH}/tls.crt`,
  key: `${TLS_PATH}/tls.key`,
} as const;

/** The command that queries a Redis server or a Sentinel from inside its pod. */
export const REDIS_CLI = `redis-cli --tls --cacert ${TLS_FILES.ca}`;

/**
 * The Secret that an administrator creates for a configured backup repository. It holds BACKUP_PASSWORD and restic's
 * variables for the storage backend, such as AWS_ACCESS_KEY_ID.
 */
export const BACKUP_SECRET = 'holdfast-backup';
/** The mount path of the backup Secret, for credentials that restic reads only from a file. */
export const BACKUP_SECRET_PATH = '/etc/holdfast-backup';

/** The variable with the size limit of the built-in repository. Setting it selects that repository. */
export const BUILT_IN_VARIABLE = 'BACKUP_BUILT_IN_MIB';

/** Whether a pod or a pod template backs up to the built-in repository. */
export const hasBuiltInRepository = ({ containers = [] }: WithEnvironment = {}): boolean =>
  containers.some(({ env = [] }) => env.some(({ name }) => name === BUILT_IN_VARIABLE));

/** The directory in MySQL pods where the account passwords are mounted, one file per key. */
export const PASSWORDS_PATH = '/etc/holdfast-passwords';

/** Shell code that replaces the shell in a MySQL container with a client that logs in as root. */
export const EXEC_ROOT_CLIENT = `MYSQL_PWD=$(cat ${PASSWORDS_PATH}/${SECRET.root}) exec mysql -uroot -S /run/mysqld/mysqld.sock`;

/** The ConfigMap for the operator's state. The operator creates and owns it. */
export const STATE_CONFIG_MAP = 'holdfast-state';
/** The keys of {@link STATE_CONFIG_MAP} that other components read. */
export const STATE_KEYS = {
  /** Which of two sites this is, and where the other one is, as JSON. */
  site: 'site',
  /**
   * The Redis servers as comma-separated HOST:PORT pairs. The API pods mount this key as a file.
   */
  redis: 'redis-servers',
  /** The Sentinels as comma-separated HOST:PORT pairs. The API pods mount this key as a file. */
  sentinel: 'redis-sentinels',
  /**
   * The generations ({@link generationsOf}) of the Redis and Sentinel StatefulSets when the
   * Sentinels were last reconciled.
   */
  reconciled: 'sentinels-reconciled',
  /** Exists once an operator has found no pod of an incompatible release. New pods wait for it. */
  admitted: 'pods-may-start',
} as const;
/** The environment variable that has the value of {@link STATE_KEYS.admitted}. */
export const ADMITTED_VARIABLE = 'PODS_MAY_START';
/** The ConfigMap in which the leading operator records events, one JSON object per line. */
export const HISTORY_CONFIG_MAP = { name: 'holdfast-history', key: 'events' } as const;

/**
 * Gives the operator the status port of the keepalived agents. It is an optional volume instead of a
 * variable, so that enabling the virtual IP restarts no pod.
 */
export const VIRTUAL_IP_CONFIG_MAP = {
  name: 'holdfast-virtual-ip',
  mountPath: '/etc/holdfast-virtual-ip',
  key: 'status-port',
} as const;
/** The Lease for the operator's leader election. The operator creates and owns it. */
export const LEASE = 'holdfast-operator';

/** The ConfigMap that records the progress of the current maintenance operation. */
export const MAINTENANCE_CONFIG_MAP = 'holdfast-maintenance';
/** The Lease for the leader election of the controller that runs planned maintenance. */
export const MAINTENANCE_LEASE = 'holdfast-maintenance';

/** The Secret with the credentials of a migration's source, created by `holdfast migrate start`. */
export const MIGRATION_SECRET = 'holdfast-migration';

/** The name of the sync proxy's container in a MySQL pod. */
export const SYNC_PROXY = 'sync-proxy';
/** The name of mysqld_exporter's container in a MySQL pod. */
export const EXPORTER = 'mysqld-exporter';

/** Ports inside the cluster. */
export const PORTS = {
  mysql: 3306,
  mysqlAdmin: 33_062,
  /** The sync proxy's status port. Replication channels store the next two, so it must not change. */
  syncProxy: 3310,
  mysqlExporter: 9104,
  gateway: 3306,
  gatewayRead: 3307,
  gatewayMetrics: 9090,
  reader: 3306,
  readerStatus: 9090,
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
  /**
   * The loopback port, in the maintenance pod, of the process that replicates from a migration's
   * source server.
   */
  follower: 9091,
} as const;

/** The number of MySQL members, and the default numbers of Redis servers and Sentinels. */
export const COUNTS = { mysql: 3, redis: 3, sentinel: 3 } as const;

/**
 * The maximum number of Redis servers, and of Sentinels. Services and certificates are created for
 * the maximum in advance, so that scaling up need not wait for a DNS cache to expire or for a new
 * certificate.
 */
export const MAX_REDIS_PODS = 9;

/** The workloads that can be scaled, and their kinds. */
export const SCALED = {
  web: 'deployment',
  edge: 'deployment',
  redis: 'statefulset',
  sentinel: 'statefulset',
  reader: 'statefulset',
} as const;
/** One of {@link SCALED}. */
export type ScaledWorkload = keyof typeof SCALED;

/** Returns a string that changes whenever one of the workloads is scaled or updated. */
export const generationsOf = (
  workloads: readonly {
    readonly metadata: { readonly uid: string; readonly generation?: number };
  }[],
): string =>
  workloads.map(({ metadata }) => `${metadata.uid}/${metadata.generation ?? 0}`).join(' ');

/** The label of the nodes that run an nginx (edge) pod when nginx is exposed through a NodePort. */
export const EDGE_NODE_LABEL = { key: 'holdfast/edge', value: 'yes' } as const;

/**
 * The label of nodes that only their owner's machine can reach, as in kind-config.yaml. Only they
 * may publish an API without tokens on a NodePort.
 */
export const PRIVATE_NODE_LABEL = { key: 'holdfast/private', value: 'yes' } as const;

/** The label with the zone of a node. */
export const ZONE_LABEL = 'topology.kubernetes.io/zone';

/** The label with a node's CPU architecture, such as `amd64`. */
export const ARCHITECTURE_LABEL = 'kubernetes.io/arch';

/** The default cluster domain. Names that include it resolve in a single DNS lookup. */
export const CLUSTER_DOMAIN = 'cluster.local';

/** The environment variable for `cluster.domain`. It is also set in the operator's containers. */
export const CLUSTER_DOMAIN_VARIABLE = 'HOLDFAST_CLUSTER_DOMAIN';

const ownDomain = (): string => process.env[CLUSTER_DOMAIN_VARIABLE] ?? CLUSTER_DOMAIN;

/** Returns the pod names of a StatefulSet: `mysql-0`, `mysql-1`, … */
export const podNames = (
  workload: keyof typeof COUNTS,
  count: number = COUNTS[workload],
): readonly string[] =>
  Array.from({ length: count }, (_, index) => `${WORKLOADS[workload]}-${index}`);

/**
 * Returns a Service's fully qualified domain name.
 * @param domain the cluster's DNS domain. In this and the following functions, the default is the
 * current pod's domain
 */
export const serviceHost = (service: string, namespace: string, domain = ownDomain()): string =>
  `${service}.${namespace}.svc.${domain}`;

/** A member's host name. Our own pods resolve it to a ClusterIP: see charts-ts/member-hosts.ts. */
export const memberHost = (pod: string, namespace: string, domain?: string): string =>
  `${pod}.${serviceHost(WORKLOADS.mysql, namespace, domain)}`;

/** Returns the addresses of all MySQL members in a namespace. */
export const membersIn = (namespace: string, domain?: string): readonly MemberAddress[] =>
  podNames('mysql').map((name) => ({
    name,
    host: memberHost(name, namespace, domain),
    port: PORTS.mysql,
    adminPort: PORTS.mysqlAdmin,
  }));

/**
 * Returns the endpoints of the Redis servers or Sentinels. Each pod has its own Service, whose DNS
 * name resolves even while the pod is down.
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

/** Formats {@link redisEndpoints} for the API's settings, as comma-separated HOST:PORT pairs. */
export const redisAddresses = (
  namespace: string,
  workload: 'redis' | 'sentinel',
  count: number,
  domain?: string,
): string =>
  redisEndpoints(namespace, workload, count, domain)
    .map(({ host, port }) => `${host}:${port}`)
    .join(',');

/** Returns all DNS names of the given Services. A `*` matches any pod name. */
const namesOf = (services: readonly string[], namespace: string): readonly string[] =>
  services.flatMap((name) => [
    name,
    `${name}.${namespace}`,
    `${name}.${namespace}.svc`,
    serviceHost(name, namespace),
  ]);

/** Returns the DNS names that each server's certificate must cover. */
export const certifiedNames = (namespace: string): Record<CertifiedServer, readonly string[]> => ({
  mysql: namesOf([`*.${WORKLOADS.mysql}`, ...Object.values(ROLE_SERVICES)], namespace),
  gateway: namesOf([WORKLOADS.gateway], namespace),
  reader: namesOf([WORKLOADS.reader], namespace),
  redis: redisEndpoints(namespace, 'redis', MAX_REDIS_PODS).map(({ host }) => host),
  sentinel: redisEndpoints(namespace, 'sentinel', MAX_REDIS_PODS).map(({ host }) => host),
});
