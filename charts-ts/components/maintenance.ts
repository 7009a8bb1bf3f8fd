import type { V1Deployment, V1EnvVar, V1PodSpec, V1PolicyRule } from '@kubernetes/client-node';
import { amountOf } from '../../common/config/quantity.ts';
import { backupMode } from '../../common/config/sections/backup.ts';
import { declaredAccounts } from '../../common/config/sections/readers.ts';
import type { Settings } from '../../common/config/settings.ts';
import {
  BACKUP_SECRET,
  CERTIFICATE_SECRET,
  LEASE,
  MAINTENANCE_CONFIG_MAP,
  MAINTENANCE_LEASE,
  MIGRATION_SECRET,
  podNames,
  PORTS,
  SECRET,
  STATE_CONFIG_MAP,
  WORKLOADS,
} from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import { SHARDS_VARIABLE } from '../../common/deployment/shard-names.ts';
import { accountKey, secretNameOf } from '../../common/mysql/database-names.ts';
import { withMemberHosts } from '../member-hosts.ts';
import { metaOf, selectorOf, type Manifest } from '../objects.ts';
import {
  containerBasics,
  domainVariable,
  podBasics,
  podVariable,
  SMALL_HEAP,
  variable,
} from '../pods.ts';
import { onSecrets, rule } from '../rbac.ts';

/** The operator's resources, with at most 100m of CPU, because no failover waits for this pod. */
const resourcesOf = ({ operator: { resources } }: Settings): Settings['operator']['resources'] =>
  amountOf(resources.cpu) > 0.1 ? { ...resources, cpu: '100m' } : resources;

/** The UID of the image's non-root user. */
const USER = 1000;

/**
 * The user-supplied Secrets (backup credentials and image pull secrets) that must be copied into
 * each additional shard's namespace.
 */
export const sharedSecrets = ({ backup, restore, imagePullSecrets }: Settings): string[] => [
  ...(backup.repository === '' && restore.repository === '' ? [] : [BACKUP_SECRET]),
  ...imagePullSecrets,
];

const caSecret = ({ tls }: Settings): string => tls.secret || CERTIFICATE_SECRET.name;

/** The reconciler's permissions in the namespace of each shard: see docs/reference/rbac.md. */
export const shardRules = (settings: Settings): V1PolicyRule[] => [
  // These rules cannot list resource names, because the pods of Deployments have generated names.
  rule('', 'pods', ['list', 'patch']),
  rule('', 'pods/exec', ['get', 'create']),
  rule('', 'pods', ['delete'], [...podNames('mysql')]),
  rule('', 'secrets', ['get', 'watch', 'patch'], [SECRET.name]),
  rule('', 'secrets', ['get', 'watch'], [caSecret(settings)]),
  rule('coordination.k8s.io', 'leases', ['get'], [LEASE]),
  rule('apps', 'deployments', ['get', 'watch', 'patch'], [WORKLOADS.operator]),
  rule('apps', 'statefulsets', ['get', 'watch', 'patch'], [WORKLOADS.mysql, WORKLOADS.backup]),
];

const declaredSecrets = (settings: Settings): string[] => [
  ...settings.databases.map(({ name }) => secretNameOf(name)),
  ...declaredAccounts(settings).map(({ name }) => secretNameOf(accountKey(name))),
];

const passwordSecrets = ({ databases, accounts }: Settings): string[] => [
  ...new Set([...databases, ...accounts].flatMap(({ passwordSecret }) => passwordSecret ?? [])),
];

/** The reconciler's permissions in the installation's main namespace. */
export const maintenanceRules = (settings: Settings): V1PolicyRule[] => [
  ...shardRules(settings),
  rule('', 'configmaps', ['create']),
  rule('', 'configmaps', ['get', 'watch', 'patch'], [MAINTENANCE_CONFIG_MAP, STATE_CONFIG_MAP]),
  rule('coordination.k8s.io', 'leases', ['create']),
  rule('coordination.k8s.io', 'leases', ['get', 'patch'], [MAINTENANCE_LEASE]),
  rule('', 'services', ['get'], [WORKLOADS.edge]),
  rule('apps', 'deployments', ['get', 'watch', 'patch'], [WORKLOADS.web]),
  rule('apps', 'deployments', ['get', 'watch'], [WORKLOADS.edge]),
  rule(
    'apps',
    'statefulsets',
    ['get', 'watch'],
    [WORKLOADS.redis, WORKLOADS.sentinel, WORKLOADS.reader, WORKLOADS.gateway],
  ),
  rule('apps', 'deployments/scale', ['patch'], [WORKLOADS.web, WORKLOADS.edge]),
  rule(
    'apps',
    'statefulsets/scale',
    ['patch'],
    [WORKLOADS.redis, WORKLOADS.sentinel, WORKLOADS.reader],
  ),
  rule('', 'secrets', ['get', 'watch', 'patch', 'delete'], [MIGRATION_SECRET]),
  ...onSecrets('write', declaredSecrets(settings)),
  ...onSecrets('read', passwordSecrets(settings)),
];

/**
 * Returns the reconciler's environment variables, which contain no passwords. The reconciler reads
 * passwords from the Secrets, so it needs no restart during a password rotation.
 */
function environmentOf(settings: Settings): V1EnvVar[] {
  const { databases, gateway, mysql, databaseOnly } = settings;
  return [
    podVariable('POD_NAMESPACE', 'metadata.namespace'),
    domainVariable(settings),
    variable('DATABASES', JSON.stringify([...databases, ...declaredAccounts(settings)])),
    variable('HAS_GATEWAY', gateway.replicas > 0 ? 'yes' : 'no'),
    variable('HAS_API', databaseOnly ? 'no' : 'yes'),
    variable('HAS_BACKUPS', backupMode(settings) === 'configured' ? 'yes' : 'no'),
    variable('SHARED_SECRETS', JSON.stringify(sharedSecrets(settings))),
    variable('FOLLOWER_MEMORY_MIB', settings.operator.followerMemoryMiB),
    variable('CA_SECRET', caSecret(settings)),
    ...(mysql.shards === 1 ? [] : [variable(SHARDS_VARIABLE, mysql.shards)]),
  ];
}

const podOf = (settings: Settings): V1PodSpec => ({
  ...podBasics(settings, 'maintenance', USER),
  serviceAccountName: WORKLOADS.maintenance,
  automountServiceAccountToken: true,
  // Keeps Node from running as PID 1, where it would ignore SIGTERM during startup.
  shareProcessNamespace: true,
  terminationGracePeriodSeconds: 10,
  containers: [
    {
      ...containerBasics(
        settings,
        'holdfast',
        resourcesOf(settings),
        settings.operator.followerMemoryMiB,
      ),
      name: WORKLOADS.maintenance,
      command: commandOf('maintenance', SMALL_HEAP),
      ports: [{ name: 'metrics', containerPort: PORTS.maintenance }],
      env: environmentOf(settings),
    },
  ],
});

/** The maintenance reconciler of an installation and all its shards. No failover depends on it. */
export const maintenance = (settings: Settings): Manifest =>
  ({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: metaOf('maintenance'),
    spec: {
      replicas: 1,
      selector: { matchLabels: selectorOf('maintenance') },
      // Replaces the single pod without a surge. The Recreate strategy is not used, because it
      // would wait indefinitely for a pod on a lost node.
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
      template: {
        metadata: { labels: selectorOf('maintenance') },
        spec: withMemberHosts(podOf(settings)),
      },
    },
  }) satisfies V1Deployment;
