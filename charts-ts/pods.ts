import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type {
  V1Container,
  V1EnvVar,
  V1PersistentVolumeClaim,
  V1PodSpec,
  V1Probe,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import { mebibytes } from '../common/config/quantity.ts';
import type { Settings } from '../common/config/settings.ts';
import {
  CERTIFICATE_SECRET,
  CERTIFIED,
  CLUSTER_DOMAIN_VARIABLE,
  PASSWORDS_PATH,
  SECRET,
  TLS_FILES,
  membersIn,
  type CertifiedServer,
  type Workload,
} from '../common/deployment/kubernetes.ts';
import { membersText } from '../common/mysql/members.ts';
import { selectorOf } from './objects.ts';
import { placementOf } from './scheduling.ts';

/** The directory with settings and scripts in every container. */
export const SETTINGS_PATH = '/etc/holdfast';

/** Reads a file from `scripts/`. */
export const script = (name: string): string =>
  readFileSync(join(import.meta.dirname, 'scripts', name), 'utf8');

/** An environment variable with a literal value. */
export const variable = (name: string, value: string | number): V1EnvVar => ({
  name,
  value: String(value),
});

const LOOKUPS = [
  // Lower `ndots`, because holdfast's host names are fully qualified. With the default of 5, the
  // resolver would first try each name in three search domains.
  { name: 'ndots', value: '2' },
  // Retry a lost DNS query after 1 second instead of the default 5, because Redis Sentinel blocks
  // while it waits for DNS.
  { name: 'timeout', value: '1' },
  { name: 'attempts', value: '3' },
];

/**
 * Node uses up to half of libuv's thread pool (default size: 4) for DNS lookups. A larger pool
 * keeps slow lookups, such as for Redis while DNS is down, from delaying the lookup of the primary.
 */
export const LOOKUP_THREADS = variable('UV_THREADPOOL_SIZE', 16);

/**
 * The Node command for programs with a small heap. V8's default limits would let garbage
 * accumulate.
 */
export const SMALL_HEAP = [
  '--max-semi-space-size=1',
  '--optimize-for-size',
  '--max-old-space-size=96',
];

export const pullSecretsOf = ({
  imagePullSecrets: names,
}: Settings): Pick<V1PodSpec, 'imagePullSecrets'> =>
  names.length === 0 ? {} : { imagePullSecrets: names.map((name) => ({ name })) };

/**
 * The pod spec fields that all workloads share.
 * @param user the UID of the image's non-root user
 */
export const podBasics = (settings: Settings, workload: Workload, user: number) =>
  ({
    enableServiceLinks: false,
    automountServiceAccountToken: false,
    dnsConfig: { options: LOOKUPS },
    ...pullSecretsOf(settings),
    ...placementOf(settings, workload),
    securityContext: {
      runAsNonRoot: true,
      ...(settings.cluster.assignsUserIds
        ? {}
        : { runAsUser: user, runAsGroup: user, fsGroup: user }),
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    },
  }) satisfies Partial<V1PodSpec>;

/**
 * Formats MiB in the API server's canonical form. Any other form causes a server-side apply
 * conflict.
 */
const quantity = (mib: number): string => (mib % 1024 === 0 ? `${mib / 1024}Gi` : `${mib}Mi`);

/**
 * The fields that all containers share. They meet the `restricted` Pod Security Standard, and set
 * no CPU limit.
 */
export const containerBasics = (
  { images, imagePullPolicy, mysql }: Settings,
  image: keyof Settings['images'],
  { cpu, memory }: { readonly cpu: string; readonly memory: string },
  // Memory allowed above the container's memory request. mysqld and mysqlbinlog need this headroom
  // for many connections, large rows and compressed transactions.
  burstMiB = image === 'mysql' ? mysql.burstMemoryMiB : 0,
) =>
  ({
    image: images[image],
    imagePullPolicy,
    resources: {
      requests: { cpu, memory: quantity(mebibytes(memory)) },
      limits: { memory: quantity(mebibytes(memory) + burstMiB) },
    },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      readOnlyRootFilesystem: true,
    },
  }) satisfies Partial<V1Container>;

/**
 * An environment variable from a Secret. Unless it is `optional`, the pod waits for the key to
 * exist.
 */
export const fromSecret = (
  variable: string,
  secret: { readonly name: string; readonly key: string },
  optional?: 'optional',
): V1EnvVar => {
  const more = optional === undefined ? {} : { optional: true };
  return { name: variable, valueFrom: { secretKeyRef: { ...secret, ...more } } };
};

/** An environment variable from the passwords Secret. */
export const secretVariable = (name: string, key: string, optional?: 'optional'): V1EnvVar =>
  fromSecret(name, { name: SECRET.name, key }, optional);

/**
 * The name of the Secret with a server's certificate. For MySQL, the user may supply that Secret.
 */
const certificateSecret = (server: CertifiedServer, { tls }: Settings): string =>
  server === 'mysql' && tls.secret !== '' ? tls.secret : CERTIFICATE_SECRET.name;

/**
 * The environment variable with the CA that verifies a server's certificate, such as `MYSQL_CA`.
 */
export function caVariable(
  server: CertifiedServer,
  settings: Settings,
  optional?: 'optional',
): V1EnvVar {
  const secret = { name: certificateSecret(server, settings), key: CERTIFICATE_SECRET.ca };
  return fromSecret(`${server.toUpperCase()}_CA`, secret, optional);
}

/** A server's certificate and key as files. Kubernetes replaces them when they are renewed. */
export function certificateVolume(server: CertifiedServer, settings: Settings): V1Volume {
  const { certificate, key } = CERTIFIED[server];
  const items = [
    { key: CERTIFICATE_SECRET.ca, path: basename(TLS_FILES.ca) },
    { key: certificate, path: basename(TLS_FILES.certificate) },
    { key, path: basename(TLS_FILES.key) },
  ];
  const secretName = certificateSecret(server, settings);
  return { name: 'certificate', secret: { secretName, defaultMode: 0o440, items } };
}
/** The mount of {@link certificateVolume}. */
export const CERTIFICATE_MOUNT: V1VolumeMount = {
  name: 'certificate',
  mountPath: dirname(TLS_FILES.ca),
  readOnly: true,
};

/**
 * Defines an environment variable whose value comes from a pod field. `apiVersion` is set
 * explicitly, because omitting a default can cause a server-side apply conflict; see {@link claim}.
 */
export const podVariable = (
  name: string,
  fieldPath:
    | 'metadata.name'
    | 'metadata.namespace'
    | 'metadata.uid'
    | 'spec.nodeName'
    | 'status.podIP',
): V1EnvVar => ({ name, valueFrom: { fieldRef: { apiVersion: 'v1', fieldPath } } });

/**
 * Makes a holdfast Node.js program listen on all addresses. The program binds `::` only if the
 * pod's primary address is IPv6, because binding `::` fails on a kernel without IPv6.
 */
export const listening = (
  command: readonly string[],
  env: readonly V1EnvVar[],
): Pick<V1Container, 'command' | 'env'> => ({
  command: ['sh', '-c', 'case $POD_IP in *:*) HOST=:: ;; esac; exec "$@"', 'sh', ...command],
  env: [podVariable('POD_IP', 'status.podIP'), variable('HOST', '0.0.0.0'), ...env],
});

/** A writable directory that is deleted with the pod. */
export const scratch = (name: string, sizeLimit: string, medium?: 'Memory'): V1Volume => ({
  name,
  emptyDir: { sizeLimit, ...(medium === undefined ? {} : { medium }) },
});

/**
 * Mounts passwords as files. Scripts read the files on each use, and so pick up rotated passwords.
 * Files are also safer than environment variables, which an attacker in any process of the
 * container could read. The pod waits until the operator has generated the passwords.
 */
export const passwordsVolume = (keys: readonly string[]): V1Volume => ({
  name: 'passwords',
  secret: {
    secretName: SECRET.name,
    defaultMode: 0o440,
    items: keys.map((key) => ({ key, path: key })),
  },
});
/** The mount of {@link passwordsVolume}. */
export const PASSWORDS_MOUNT: V1VolumeMount = {
  name: 'passwords',
  mountPath: PASSWORDS_PATH,
  readOnly: true,
};

/** The ConfigMap of a workload, as a volume. */
export const settingsVolume = (workload: Workload): V1Volume => ({
  name: 'settings',
  configMap: { name: workload },
});
/** The mount of {@link settingsVolume}. */
export const SETTINGS_MOUNT: V1VolumeMount = {
  name: 'settings',
  mountPath: SETTINGS_PATH,
  readOnly: true,
};

/** An HTTP GET probe. */
export const httpProbe = (
  path: string,
  port: string | number,
  timing: Omit<V1Probe, 'httpGet'>,
): V1Probe => ({ httpGet: { path, port }, ...timing });

/**
 * A liveness probe that restarts a server after it has hung for a minute. Shorter stalls are
 * tolerated, because a busy node can cause them, and a restart on such a node would itself take
 * half a minute. The startup probe suspends it for at least five minutes, until the first response.
 * Its period is short because readiness waits for it too.
 */
export const healthProbes = (port: string): { startupProbe: V1Probe; livenessProbe: V1Probe } => ({
  startupProbe: httpProbe('/healthz', port, {
    periodSeconds: 1,
    timeoutSeconds: 5,
    failureThreshold: 300,
  }),
  livenessProbe: httpProbe('/healthz', port, {
    periodSeconds: 10,
    timeoutSeconds: 5,
    failureThreshold: 6,
  }),
});

/**
 * A volume claim template for a StatefulSet, with the API server's defaults spelled out.
 * Server-side apply compares the template as a whole, so omitting a default would cause a conflict
 * with an earlier client-side apply.
 */
export const claim = (
  name: string,
  workload: Workload,
  { size, class: storageClass }: Settings['redis']['storage'],
): V1PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name, labels: selectorOf(workload) },
  status: { phase: 'Pending' },
  spec: {
    volumeMode: 'Filesystem',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: size } },
    ...(storageClass === '' ? {} : { storageClassName: storageClass }),
  },
});

/** The domain of the installation's Services. */
export const domainOf = ({ namespace, cluster }: Settings): string =>
  `${namespace}.svc.${cluster.domain}`;

/** The variable that names all MySQL members. */
export const membersVariable = ({ namespace, cluster }: Settings): V1EnvVar =>
  variable('MYSQL_MEMBERS', membersText(membersIn(namespace, cluster.domain)));

/** The cluster domain, for programs that build the DNS names of Services themselves. */
export const domainVariable = ({ cluster }: Settings): V1EnvVar =>
  variable(CLUSTER_DOMAIN_VARIABLE, cluster.domain);
