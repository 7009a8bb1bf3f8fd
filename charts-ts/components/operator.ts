import type {
  V1Container,
  V1Deployment,
  V1EnvVar,
  V1PodSpec,
  V1PolicyRule,
} from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import {
  CERTIFICATE_SECRET,
  HISTORY_CONFIG_MAP,
  LEASE,
  PORTS,
  SECRET,
  STATE_CONFIG_MAP,
  VIRTUAL_IP_CONFIG_MAP,
  WORKLOADS,
} from '../../common/deployment/kubernetes.ts';
import { commandLineOf, commandOf } from '../../common/deployment/programs.ts';
import { EXPANDABLE_CLAIMS } from '../../common/deployment/volumes.ts';
import { USERS } from '../../common/names.ts';
import { admissionVariable } from '../admission.ts';
import { withMemberHosts } from '../member-hosts.ts';
import {
  HEADLESS,
  disruptionBudget,
  metaOf,
  selectorOf,
  service,
  servicePort,
  type Manifest,
} from '../objects.ts';
import {
  LOOKUP_THREADS,
  caVariable,
  containerBasics,
  domainVariable,
  healthProbes,
  httpProbe,
  listening,
  membersVariable,
  podBasics,
  podVariable,
  scratch,
  secretVariable,
  variable,
} from '../pods.ts';
import { rule } from '../rbac.ts';
import { procedureContainers } from './gateway.ts';
import { SITE_VARIABLE } from './site.ts';
import { syncProxiesVariable } from './sync-proxy.ts';
import { WATCHED_MOUNT, watchedCertificates } from './watched-certificates.ts';

/** The UID of the image's non-root user. */
const USER = 1000;

/** With `--optimize-for-size`, the work of a failover would trigger full garbage collections. */
const NODE_OPTIONS = ['--max-semi-space-size=4', '--max-old-space-size=144'];

/**
 * The operator's RBAC permissions in its namespace, explained in docs/reference/rbac.md. The
 * `create` rules list no resource names, because Kubernetes cannot restrict that verb by name.
 */
export const OPERATOR_RULES: V1PolicyRule[] = [
  rule('', 'pods', ['list', 'watch', 'patch', 'delete']),
  rule('', 'secrets', ['create']),
  rule('', 'secrets', ['get', 'patch'], [SECRET.name, CERTIFICATE_SECRET.name]),
  rule('', 'configmaps', ['create']),
  rule('', 'configmaps', ['get', 'patch'], [STATE_CONFIG_MAP, HISTORY_CONFIG_MAP.name]),
  rule('coordination.k8s.io', 'leases', ['create']),
  rule('coordination.k8s.io', 'leases', ['get', 'watch', 'update'], [LEASE]),
  rule('', 'events', ['create']),
  rule('', 'persistentvolumeclaims', ['list', 'delete']),
  rule('', 'persistentvolumeclaims', ['patch'], Object.values(EXPANDABLE_CLAIMS).flat()),
  rule(
    'apps',
    'statefulsets',
    ['get'],
    [WORKLOADS.mysql, WORKLOADS.redis, WORKLOADS.sentinel, WORKLOADS.reader, WORKLOADS.backup],
  ),
  rule('apps', 'deployments', ['get'], [WORKLOADS.web, WORKLOADS.edge]),
  // Only the scale subresource is granted. Permission to patch a workload would allow running any
  // image with any Secret of the namespace.
  rule('apps', 'deployments/scale', ['patch'], [WORKLOADS.web, WORKLOADS.edge]),
  rule(
    'apps',
    'statefulsets/scale',
    ['patch'],
    [WORKLOADS.redis, WORKLOADS.sentinel, WORKLOADS.reader],
  ),
];

const environmentOf = (settings: Settings): V1EnvVar[] => [
  variable('PLATFORM', 'kubernetes'),
  LOOKUP_THREADS,
  podVariable('NAME', 'metadata.name'),
  podVariable('POD_NAME', 'metadata.name'),
  podVariable('POD_NAMESPACE', 'metadata.namespace'),
  domainVariable(settings),
  podVariable('POD_UID', 'metadata.uid'),
  podVariable('NODE_NAME', 'spec.nodeName'),
  variable('OPERATOR_PORT', PORTS.operator),
  variable('LOG_LEVEL', settings.logLevel),
  membersVariable(settings),
  syncProxiesVariable(settings),
  variable('BACKUPS', settings.backup.enabled ? 'on' : 'off'),
  variable('WARM_UP_SECONDS', settings.mysql.warmUpSeconds),
  // These variables are optional, because the passwords do not exist until the operator's first
  // start generates them. On later starts, the variables let the operator run without the
  // Kubernetes API server.
  secretVariable('MYSQL_OPERATOR_PASSWORD', USERS.operator, 'optional'),
  secretVariable('MYSQL_REPLICATION_PASSWORD', USERS.replication, 'optional'),
  ...(settings.tls.secret === ''
    ? [caVariable('mysql', settings, 'optional')]
    : [caVariable('mysql', settings), variable('CERTIFICATES_BY', 'others')]),
  admissionVariable('optional'),
  SITE_VARIABLE,
];

const containerOf = (settings: Settings, variables: readonly V1EnvVar[]): V1Container => ({
  ...containerBasics(settings, 'holdfast', settings.operator.resources),
  name: 'operator',
  ...listening(commandOf('operator', NODE_OPTIONS), [...environmentOf(settings), ...variables]),
  ports: [{ name: 'operator', containerPort: PORTS.operator }],
  readinessProbe: httpProbe('/healthz', 'operator', { periodSeconds: 2, timeoutSeconds: 2 }),
  ...healthProbes('operator'),
  volumeMounts: [
    { name: 'tmp', mountPath: '/tmp' },
    { name: 'virtual-ip', mountPath: VIRTUAL_IP_CONFIG_MAP.mountPath, readOnly: true },
    WATCHED_MOUNT,
  ],
});

const migrationScript = ({ databaseOnly }: Settings, shard?: number): string =>
  [
    ...(databaseOnly && shard === undefined ? [] : [commandLineOf('migrate-schema')]),
    // During a holdfast upgrade, loading MySQL's time zone tables fails until the primary has been
    // upgraded too. Retry in a loop, because exiting with an error would restart the container.
    `until ${commandLineOf('load-time-zones')}; do sleep 10; done`,
    'exec env -i sleep infinity',
  ].join(' && ');

/**
 * The container that migrates the schema and loads MySQL's time zone tables at each start. It then
 * sleeps, with almost no memory and with its passwords cleared. To protect those passwords, the
 * container runs in the operator's pod, which clients cannot reach, instead of an API pod. A Job is
 * not used, because a Job would have to be deleted before each image change.
 */
const migrationsOf = (settings: Settings, shard?: number): V1Container => ({
  ...containerBasics(settings, 'holdfast', settings.operator.migrationResources),
  name: 'migrations',
  command: ['sh', '-c', migrationScript(settings, shard)],
  env: [
    membersVariable(settings),
    caVariable('mysql', settings),
    admissionVariable(),
    secretVariable('MYSQL_SERVICE_PASSWORD', USERS.service),
    secretVariable('MYSQL_MIGRATION_PASSWORD', USERS.migration),
    ...(shard === undefined ? [] : [variable('SHARD', shard)]),
  ],
});

const podOf = (
  settings: Settings,
  shard: number | undefined,
  variables: readonly V1EnvVar[],
): V1PodSpec => ({
  ...podBasics(settings, 'operator', USER),
  serviceAccountName: 'operator',
  automountServiceAccountToken: true,
  shareProcessNamespace: true,
  // Leaves time to finish a switchover in progress.
  terminationGracePeriodSeconds: 45,
  containers: [
    containerOf(settings, variables),
    migrationsOf(settings, shard),
    ...procedureContainers(settings),
  ],
  volumes: [
    scratch('tmp', '64Mi'),
    { name: 'virtual-ip', configMap: { name: VIRTUAL_IP_CONFIG_MAP.name, optional: true } },
    watchedCertificates(settings),
  ],
});

/**
 * The operator's Deployment and Service. Only the leader among the replicas acts.
 * @param shard the shard that these operators manage, if there are several shards
 * @param variables additional environment variables of the operator
 */
export const operator = (
  settings: Settings,
  shard?: number,
  variables: readonly V1EnvVar[] = [],
): readonly Manifest[] => [
  service('operator', [servicePort('operator', PORTS.operator)], HEADLESS),
  disruptionBudget('operator'),
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: metaOf('operator'),
    spec: {
      replicas: settings.operator.replicas,
      selector: { matchLabels: selectorOf('operator') },
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
      template: {
        metadata: { labels: selectorOf('operator') },
        spec: withMemberHosts(podOf(settings, shard, variables), { awaitsAdmission: false }),
      },
    },
  } satisfies V1Deployment,
];
