import type {
  V1Container,
  V1EnvVar,
  V1PodSpec,
  V1StatefulSet,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import {
  backupMode,
  builtInMiBInPod,
  policyVariables,
} from '../../common/config/sections/backup.ts';
import type { Settings } from '../../common/config/settings.ts';
import {
  BACKUP_SECRET,
  BACKUP_SECRET_PATH,
  BUILT_IN_VARIABLE,
  PASSWORDS_PATH,
  POD_IDENTITY_FILES,
  PORTS,
  STATE_CONFIG_MAP,
} from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import { USERS } from '../../common/names.ts';
import { withMemberHosts } from '../member-hosts.ts';
import {
  HEADLESS,
  expandableMetaOf,
  selectorOf,
  service,
  servicePort,
  type Manifest,
} from '../objects.ts';
import {
  PASSWORDS_MOUNT,
  caVariable,
  claim,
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
import { SETTINGS_CONFIG_MAP } from '../recorded-settings.ts';
import { copying, copyingNode, inMysqlImage, MYSQL_USER, TOOLS } from './in-mysql-image.ts';

const CREDENTIALS: V1Volume = {
  name: 'backup-credentials',
  secret: { secretName: BACKUP_SECRET, defaultMode: 0o440 },
};
const CREDENTIALS_MOUNT: V1VolumeMount = {
  name: CREDENTIALS.name,
  mountPath: BACKUP_SECRET_PATH,
  readOnly: true,
};

/** Gives a container the user's Secret for a configured repository. */
const withCredentials = ({ volumeMounts = [], ...rest }: V1Container): V1Container => ({
  ...rest,
  envFrom: [{ secretRef: { name: BACKUP_SECRET } }],
  volumeMounts: [...volumeMounts, CREDENTIALS_MOUNT],
});

/** The settings that are stored with the backups. Only the namespace of shard 0 has them. */
const SETTINGS: V1Volume = {
  name: 'installation-settings',
  configMap: { name: SETTINGS_CONFIG_MAP, optional: true },
};
const SETTINGS_MOUNT: V1VolumeMount = { name: SETTINGS.name, mountPath: '/etc/holdfast-settings' };

/**
 * Tells a recreated backup pod from one on a copied volume (see data/backup/repository/place.ts). The API
 * server does not accept a token for this audience.
 */
const IDENTITY: V1Volume = {
  name: 'identity',
  projected: {
    sources: [
      {
        serviceAccountToken: {
          audience: 'holdfast-backup',
          expirationSeconds: 3600,
          path: POD_IDENTITY_FILES.token,
        },
      },
      {
        configMap: {
          name: 'kube-root-ca.crt',
          items: [{ key: 'ca.crt', path: POD_IDENTITY_FILES.ca }],
        },
      },
    ],
  },
};
const IDENTITY_MOUNT: V1VolumeMount = {
  name: IDENTITY.name,
  mountPath: POD_IDENTITY_FILES.mountPath,
  readOnly: true,
};

/**
 * The pod fields and labels that let a pod access cloud storage through its ServiceAccount
 * (workload identity). The labels are empty unless the backup repository is on Azure.
 */
export function identityOf({ repository, serviceAccount }: Settings['backup' | 'restore']): {
  readonly spec: Pick<V1PodSpec, 'serviceAccountName'>;
  readonly labels: Record<string, string>;
} {
  if (repository === '' || serviceAccount === '') return { spec: {}, labels: {} };
  return {
    spec: { serviceAccountName: serviceAccount },
    labels: repository.startsWith('azure:') ? { 'azure.workload.identity/use': 'true' } : {},
  };
}

/** The init containers that copy Node, our code and restic to the tools volume. */
const toolContainers = (settings: Settings): V1Container[] => [
  copyingNode(settings),
  copying(settings, 'restic', '/usr/bin/restic /etc/ssl/certs/ca-certificates.crt'),
];

/** A container of MySQL's image that runs one of the backup programs. */
const toolUser = (
  settings: Settings,
  resources: Settings['backup']['resources'],
  { env = [], volumeMounts = [], ...rest }: V1Container,
): V1Container =>
  inMysqlImage(settings, resources, {
    ...rest,
    env: [
      variable('SSL_CERT_FILE', `${TOOLS}/ca-certificates.crt`),
      variable('BACKUP_SETTINGS_FILE', `${SETTINGS_MOUNT.mountPath}/settings`),
      ...env,
    ],
    volumeMounts: [SETTINGS_MOUNT, ...volumeMounts],
  });

const environmentOf = (settings: Settings): V1EnvVar[] => [
  variable('BACKUP_PORT', PORTS.backup),
  membersVariable(settings),
  caVariable('mysql', settings),
  backupMode(settings) === 'built-in'
    ? variable(BUILT_IN_VARIABLE, builtInMiBInPod(settings))
    : variable('BACKUP_REPOSITORY', settings.backup.repository),
  variable('BACKUP_UPLOAD_SECONDS', settings.backup.uploadSeconds),
  variable('BACKUP_CLONE_MIB_PER_SECOND', settings.backup.cloneMiBPerSecond),
  ...Object.entries(policyVariables(settings)).map(([name, value]) => variable(name, value)),
  variable('BACKUP_FOLDER', '/var/lib/backup'),
  secretVariable('MYSQL_SERVICE_PASSWORD', USERS.service),
  secretVariable('MYSQL_REPLICATION_PASSWORD', USERS.replication),
];

function podOf(settings: Settings): V1PodSpec {
  const isBuiltIn = backupMode(settings) === 'built-in';
  const container = toolUser(settings, settings.backup.resources, {
    name: 'backup',
    ...listening(commandOf('backup'), environmentOf(settings)),
    volumeMounts: [{ name: 'archive', mountPath: '/var/lib/backup' }, IDENTITY_MOUNT],
    ports: [{ name: 'backup', containerPort: PORTS.backup }],
    readinessProbe: httpProbe('/healthz', 'backup', { periodSeconds: 5, timeoutSeconds: 3 }),
    ...healthProbes('backup'),
  });
  const credentials = isBuiltIn ? [] : [CREDENTIALS];
  return {
    ...podBasics(settings, 'backup', MYSQL_USER),
    ...identityOf(settings.backup).spec,
    // Leaves time to upload the last binary log events before the process exits.
    terminationGracePeriodSeconds: 30,
    initContainers: toolContainers(settings),
    containers: [isBuiltIn ? container : withCredentials(container)],
    volumes: [scratch('tools', '1Gi'), scratch('tmp', '1Gi'), ...credentials, SETTINGS, IDENTITY],
  };
}

/** The backup StatefulSet and its Service, unless backups are off. */
export function backup(settings: Settings): readonly Manifest[] {
  if (!settings.backup.enabled) return [];
  const set = {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: expandableMetaOf('backup', settings.backup.storage.growTo),
    spec: {
      replicas: 1,
      serviceName: 'backup',
      selector: { matchLabels: selectorOf('backup') },
      template: {
        metadata: { labels: { ...selectorOf('backup'), ...identityOf(settings.backup).labels } },
        spec: withMemberHosts(podOf(settings)),
      },
      volumeClaimTemplates: [claim('archive', 'backup', settings.backup.storage)],
    },
  } satisfies V1StatefulSet;
  return [service('backup', [servicePort('backup', PORTS.backup)], HEADLESS), set];
}

/** The mount path of the state ConfigMap, which records whether the cluster has ever had data. */
const STATE_PATH = '/etc/holdfast-state';

/**
 * The init containers and volumes that restore a backup into the first MySQL pod of a new
 * installation, before mysqld starts. The containers skip the restore if the cluster has ever had
 * data.
 * @param ofFirstShard undefined for shard 0 itself
 */
export function restoring(
  settings: Settings,
  data: V1VolumeMount,
  ofFirstShard: Settings['restore'] | undefined,
): { readonly initContainers: V1Container[]; readonly volumes: V1Volume[] } {
  const {
    restore: { repository, until, cluster, events, staging },
    mysql,
  } = settings;
  if (repository === '') return { initContainers: [], volumes: [] };
  const container = toolUser(settings, mysql.resources, {
    name: 'restore',
    command: commandOf('restore-volume'),
    env: [
      podVariable('NAME', 'metadata.name'),
      variable('VOLUME', data.mountPath),
      membersVariable(settings),
      variable('PASSWORDS', PASSWORDS_PATH),
      variable('STATE', STATE_PATH),
      variable('BACKUP_REPOSITORY', repository),
      variable('RESTORE_UNTIL', until),
      variable('RESTORE_EVENTS', events),
      ...(staging ? [variable('RESTORE_STAGING', 'true')] : []),
      variable('RESTORE_CLUSTER', cluster.split(',')[0] ?? ''),
      ...(ofFirstShard === undefined
        ? []
        : [
            variable('RESTORE_FIRST_REPOSITORY', ofFirstShard.repository),
            variable('RESTORE_FIRST_CLUSTER', ofFirstShard.cluster.split(',')[0] ?? ''),
          ]),
    ],
    volumeMounts: [data, PASSWORDS_MOUNT, { name: 'state', mountPath: STATE_PATH }],
  });
  return {
    initContainers: [...toolContainers(settings), withCredentials(container)],
    volumes: [
      scratch('tools', '1Gi'),
      CREDENTIALS,
      SETTINGS,
      { name: 'state', configMap: { name: STATE_CONFIG_MAP, optional: true } },
    ],
  };
}
