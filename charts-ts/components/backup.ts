import type {
  V1Container,
  V1EnvVar,
  V1PodSpec,
  V1StatefulSet,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import {
  BACKUP_SECRET,
  BACKUP_SECRET_PATH,
  PASSWORDS_PATH,
  PORTS,
  STATE_CONFIG_MAP,
} from '../../common/deployment/kubernetes.ts';
import { USERS } from '../../common/names.ts';
import type { Settings } from '../../config/settings.ts';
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
  containerBasics,
  httpProbe,
  listening,
  liveness,
  membersVariable,
  podBasics,
  podVariable,
  scratch,
  secretVariable,
  variable,
} from '../pods.ts';

/*
 * Backups need MySQL, restic and Node together. No image has them all, and none has to be made:
 * containers that end at once copy Node, our code and restic into a directory of the pod, and a
 * container of MySQL's image runs them there.
 */

/** MySQL's own user in its image. */
const USER = 999;
/** Where the copied programs are. Our image has its code there, too. */
const TOOLS = '/holdfast';
const TOOLS_MOUNT: V1VolumeMount = { name: 'tools', mountPath: TOOLS };
const TMP_MOUNT: V1VolumeMount = { name: 'tmp', mountPath: '/tmp' };
/** Files that are not yet written back count against the limit, and Node alone has 120 MB. */
const FOR_COPYING = { cpu: '10m', memory: '512Mi' };

const CREDENTIALS: V1Volume = {
  name: 'backup-credentials',
  secret: { secretName: BACKUP_SECRET, defaultMode: 0o440 },
};
const CREDENTIALS_MOUNT: V1VolumeMount = {
  name: CREDENTIALS.name,
  mountPath: BACKUP_SECRET_PATH,
  readOnly: true,
};

/** What gives a pod the cloud identity of a ServiceAccount. Only Azure needs the label. */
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

/** The containers that fill the programs' directory. */
export function toolContainers(settings: Settings): V1Container[] {
  const copying = (name: string, image: 'holdfast' | 'restic', files: string): V1Container => ({
    ...containerBasics(settings, image, FOR_COPYING),
    name,
    command: ['sh', '-c', `cp -RL ${files} /tools`],
    volumeMounts: [{ name: 'tools', mountPath: '/tools' }],
  });
  return [
    // From the directory with our code, where the image's commands run.
    copying(
      'copy-node',
      'holdfast',
      '/usr/local/bin/node package.json node_modules backup common config servers mysql-client operator',
    ),
    copying('copy-restic', 'restic', '/usr/bin/restic /etc/ssl/certs/ca-certificates.crt'),
  ];
}

/** A container of MySQL's image that runs one of our programs. */
const toolUser = (
  settings: Settings,
  resources: Settings['backup']['resources'],
  { env = [], volumeMounts = [], ...rest }: V1Container,
): V1Container => ({
  ...containerBasics(settings, 'mysql', resources),
  ...rest,
  workingDir: TOOLS,
  envFrom: [{ secretRef: { name: BACKUP_SECRET } }],
  env: [
    // MySQL's image has mysqlbinlog as a part of MySQL Shell.
    variable('PATH', `${TOOLS}:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec/mysqlsh`),
    variable('SSL_CERT_FILE', `${TOOLS}/ca-certificates.crt`),
    ...env,
  ],
  volumeMounts: [TOOLS_MOUNT, TMP_MOUNT, CREDENTIALS_MOUNT, ...volumeMounts],
});

const environmentOf = (settings: Settings): V1EnvVar[] => [
  variable('BACKUP_PORT', PORTS.backup),
  membersVariable(settings),
  caVariable('mysql', settings),
  variable('BACKUP_REPOSITORY', settings.backup.repository),
  variable('BACKUP_UPLOAD_SECONDS', settings.backup.uploadSeconds),
  variable('BACKUP_FOLDER', '/var/lib/backup'),
  secretVariable('MYSQL_SERVICE_PASSWORD', USERS.service),
  secretVariable('MYSQL_REPLICATION_PASSWORD', USERS.replication),
];

const podOf = (settings: Settings): V1PodSpec => ({
  ...podBasics(settings, 'backup', USER),
  ...identityOf(settings.backup).spec,
  // The last changes are uploaded before it ends.
  terminationGracePeriodSeconds: 30,
  initContainers: toolContainers(settings),
  containers: [
    toolUser(settings, settings.backup.resources, {
      name: 'backup',
      ...listening(['node', 'backup/main.ts'], environmentOf(settings)),
      volumeMounts: [{ name: 'archive', mountPath: '/var/lib/backup' }],
      ports: [{ name: 'backup', containerPort: PORTS.backup }],
      readinessProbe: httpProbe('/healthz', 'backup', { periodSeconds: 5, timeoutSeconds: 3 }),
      livenessProbe: liveness('backup'),
    }),
  ],
  volumes: [scratch('tools', '1Gi'), scratch('tmp', '1Gi'), CREDENTIALS],
});

/** The pod that makes backups, where the settings name a repository. */
export function backup(settings: Settings): readonly Manifest[] {
  if (settings.backup.repository === '') return [];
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

/** Where the mark is that the cluster has had data. */
const STATE_PATH = '/etc/holdfast-state';

/**
 * What fills the volume of a new installation's first MySQL pod from a backup, before MySQL starts
 * there. Once there has been data it does nothing any more.
 */
export function restoring(
  settings: Settings,
  data: V1VolumeMount,
  isFurtherShard: boolean,
): { readonly initContainers: V1Container[]; readonly volumes: V1Volume[] } {
  const {
    restore: { repository, until, cluster },
    mysql,
  } = settings;
  if (repository === '') return { initContainers: [], volumes: [] };
  const container = toolUser(settings, mysql.resources, {
    name: 'restore',
    command: ['node', 'backup/first-data.ts'],
    env: [
      podVariable('NAME', 'metadata.name'),
      variable('VOLUME', data.mountPath),
      membersVariable(settings),
      variable('PASSWORDS', PASSWORDS_PATH),
      variable('STATE', STATE_PATH),
      variable('BACKUP_REPOSITORY', repository),
      variable('RESTORE_UNTIL', until),
      variable('RESTORE_CLUSTER', cluster.split(',')[0] ?? ''),
      ...(isFurtherShard ? [variable('RESTORE_OPTIONAL', 'yes')] : []),
    ],
    volumeMounts: [data, PASSWORDS_MOUNT, { name: 'state', mountPath: STATE_PATH }],
  });
  return {
    initContainers: [...toolContainers(settings), container],
    volumes: [
      scratch('tools', '1Gi'),
      CREDENTIALS,
      { name: 'state', configMap: { name: STATE_CONFIG_MAP, optional: true } },
    ],
  };
}
