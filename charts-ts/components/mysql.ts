import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type {
  V1Container,
  V1EnvVar,
  V1PodSpec,
  V1StatefulSet,
  V1VolumeMount,
} from '@kubernetes/client-node';
import {
  ANNOTATIONS,
  COUNTS,
  LABELS,
  PORTS,
  ROLE_SERVICES,
  SECRET,
  TLS_FILES,
  WORKLOADS,
  podNames,
  serviceHost,
} from '../../common/deployment/kubernetes.ts';
import { USERS } from '../../common/names.ts';
import { ROOT } from '../../common/paths.ts';
import { mebibytes } from '../../config/quantity.ts';
import type { Settings } from '../../config/settings.ts';
import { accountStatements, NO_ACCOUNTS, type Account } from '../../servers/mysql/accounts.ts';
import { renderOptions } from '../../servers/mysql/options.ts';
import { sharedSettings } from '../../servers/mysql/settings.ts';
import { withMemberHosts } from '../member-hosts.ts';
import {
  HEADLESS,
  checksum,
  disruptionBudget,
  expandableMetaOf,
  selectorOf,
  service,
  servicePort,
  type Manifest,
} from '../objects.ts';
import { PLAINTEXT_VARIABLE, REQUIRE_TLS_LINE } from '../plaintext.ts';
import {
  CERTIFICATE_MOUNT,
  PASSWORDS_MOUNT,
  SETTINGS_MOUNT,
  SETTINGS_PATH,
  certificateVolume,
  claim,
  containerBasics,
  passwordsVolume,
  podBasics,
  podVariable,
  scratch,
  script,
  settingsVolume,
  variable,
} from '../pods.ts';
import { identityOf, restoring } from './backup.ts';

/** The image's own user. */
const USER = 999;

const keyOf = (account: Account): string => (account === 'root' ? SECRET.root : USERS[account]);

const ACCOUNTS: readonly Account[] = [...(Object.keys(USERS) as (keyof typeof USERS)[]), 'root'];

/** The shell inserts the passwords. They have no characters that need quoting. */
function accountsScript(): string {
  const variables = Object.fromEntries(
    ACCOUNTS.map((account) => [account, `$(password ${keyOf(account)})`]),
  ) as Record<Account, string>;
  return `# Statements for each start, which make accounts that are missing.
accounts() {
  cat <<STATEMENTS
${accountStatements(variables, REQUIRE_TLS_LINE)}STATEMENTS
}
# For new data.
no_accounts="${NO_ACCOUNTS}"
`;
}

/**
 * Peak memory of a replica for each byte of an incompressible transaction: 200 MiB took 629 MiB
 * (9.7.4). MySQL sends a transaction uncompressed, in small events, if it would exceed 1 GiB.
 */
const MEMORY_PER_BYTE = 3.25;
const LARGEST_COMPRESSED_MIB = 1024;

/** Refuses transactions that could get every replica OOM-killed, again after each restart. */
function transactionLimit({ mysql }: Settings): string {
  const largestMiB = Math.floor(mysql.burstMemoryMiB / MEMORY_PER_BYTE);
  return largestMiB >= LARGEST_COMPRESSED_MIB ? '' : `max_binlog_cache_size = ${largestMiB}M\n`;
}

/** mysql.sh copies it to the pod's log, and limits its size. */
const SLOW_LOG = '/tmp/slow.log';

const sharedOf = ({ mysql, web }: Settings): string =>
  sharedSettings({
    ...mysql,
    memoryMiB: mebibytes(mysql.resources.memory),
    // Not the expanded size, since an expansion can fail.
    volumeMiB: mebibytes(mysql.storage.size),
    members: COUNTS.mysql,
    webProcesses: web.replicas,
    slowLog: { file: SLOW_LOG, thresholdMs: mysql.slowQueryMs },
    tls: TLS_FILES,
  });

const myCnf = (settings: Settings): string => `[mysqld]
bind_address = *
port = ${PORTS.mysql}
admin_port = ${PORTS.mysqlAdmin}
socket = /run/mysqld/mysqld.sock
init_file = /run/mysqld/accounts.sql
# Large sorts and new indexes need much room: too much in /tmp, and kubelet would end the pod.
tmpdir = /var/lib/mysql/tmp
report_port = ${PORTS.mysql}
# The container may not choose a memory bank.
loose_innodb_numa_interleave = OFF
loose_container_aware = ON
${transactionLimit(settings)}${sharedOf(settings)}!include /run/mysqld/options.cnf
`;

/** A script that the local stack uses too. */
const shared = (name: string): string => readFileSync(join(ROOT, 'servers/mysql', name), 'utf8');

/** MySQL's settings and scripts. */
export const mysqlFiles = (settings: Settings): Record<string, string> => ({
  'accounts.sh': accountsScript(),
  'my.cnf': myCnf(settings),
  'mysql-client.sh': script('mysql-client.sh'),
  'mysql-close-clients.sh': shared('close-clients.sh'),
  'mysql-damage.sh': shared('damage.sh'),
  'mysql-files.sh': shared('files.sh'),
  'mysql-prestop.sh': script('mysql-prestop.sh'),
  'mysql-ready.sh': script('mysql-ready.sh'),
  'mysql-rewind.sh': shared('rewind.sh'),
  'mysql.sh': script('mysql.sh'),
});

/**
 * `mysql.config` is part of the pod, not of the ConfigMap that all members share. If mysqld rejects
 * it, the rollout stops at the first member, and the others can still restart with their old options.
 */
function optionsOf({ mysql: { config } }: Settings): V1EnvVar[] {
  const text = renderOptions(config);
  // Kubernetes expands $(NAME), and turns $$ into $.
  return text === ''
    ? []
    : [
        variable(
          'MYSQL_OPTIONS',
          text.replaceAll('$', () => '$$'),
        ),
      ];
}

const environmentOf = ({ namespace, cluster }: Settings): V1EnvVar[] => [
  podVariable('POD_NAME', 'metadata.name'),
  podVariable('POD_UID', 'metadata.uid'),
  podVariable('POD_IP', 'status.podIP'),
  variable('MEMBERS', podNames('mysql').join(' ')),
  variable('MEMBERS_DOMAIN', serviceHost(WORKLOADS.mysql, namespace, cluster.domain)),
  variable('MYSQL_ADMIN_PORT', PORTS.mysqlAdmin),
  variable('MYSQL_SUPERVISOR_USER', USERS.supervisor),
  variable('MYSQL_REPLICATION_USER', USERS.replication),
  PLAINTEXT_VARIABLE,
];

const containerOf = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'mysql', settings.mysql.resources),
  name: 'mysql',
  command: ['sh', `${SETTINGS_PATH}/mysql.sh`],
  env: [...environmentOf(settings), ...optionsOf(settings)],
  ports: [
    { name: 'mysql', containerPort: PORTS.mysql },
    { name: 'mysql-admin', containerPort: PORTS.mysqlAdmin },
  ],
  // No liveness probe: it would kill a member that recovers, or whose data is being replaced.
  readinessProbe: {
    exec: { command: ['sh', `${SETTINGS_PATH}/mysql-ready.sh`] },
    initialDelaySeconds: 2,
    periodSeconds: 3,
    // The operator withdraws a silent pod much sooner. A slow primary must stay in its Service.
    timeoutSeconds: 10,
    failureThreshold: 2,
  },
  lifecycle: { preStop: { exec: { command: ['sh', `${SETTINGS_PATH}/mysql-prestop.sh`] } } },
  volumeMounts: [
    DATA_MOUNT,
    { name: 'run', mountPath: '/run/mysqld' },
    { name: 'tmp', mountPath: '/tmp' },
    SETTINGS_MOUNT,
    PASSWORDS_MOUNT,
    CERTIFICATE_MOUNT,
  ],
});

const DATA_MOUNT: V1VolumeMount = { name: 'data', mountPath: '/var/lib/mysql' };

function podOf(settings: Settings, isFurtherShard: boolean): V1PodSpec {
  const { initContainers, volumes } = restoring(settings, DATA_MOUNT, isFurtherShard);
  return {
    ...podBasics(settings, 'mysql', USER),
    ...identityOf(settings.restore).spec,
    // 20 s for another primary, 2 to close the clients, 20 for mysqld, and some more.
    terminationGracePeriodSeconds: 120,
    ...(initContainers.length === 0 ? {} : { initContainers }),
    containers: [containerOf(settings)],
    volumes: [
      settingsVolume('mysql'),
      passwordsVolume(ACCOUNTS.map(keyOf)),
      certificateVolume('mysql', settings),
      scratch('run', '1Mi', 'Memory'),
      scratch('tmp', '1Gi'),
      ...volumes,
    ],
  };
}

const statefulSet = (settings: Settings, isFurtherShard: boolean): Manifest =>
  ({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: expandableMetaOf('mysql', settings.mysql.storage.growTo),
    spec: {
      replicas: COUNTS.mysql,
      serviceName: 'mysql',
      // Not one after the other: the first member waits for the second.
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'RollingUpdate' },
      selector: { matchLabels: selectorOf('mysql') },
      template: {
        metadata: {
          labels: {
            ...selectorOf('mysql'),
            [LABELS.inService]: 'yes',
            ...identityOf(settings.restore).labels,
          },
          annotations: {
            ...checksum(mysqlFiles(settings)),
            [ANNOTATIONS.clusterDomain]: settings.cluster.domain,
          },
        },
        spec: withMemberHosts(podOf(settings, isFurtherShard)),
      },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
      volumeClaimTemplates: [claim('data', 'mysql', settings.mysql.storage)],
    },
  }) satisfies V1StatefulSet;

/** The members, and the Services for primary and replicas. */
export function mysql(settings: Settings, isFurtherShard = false): readonly Manifest[] {
  const sql = servicePort('mysql', PORTS.mysql);
  const inRole = (role: string) => ({ [LABELS.role]: role, [LABELS.inService]: 'yes' });
  return [
    service('mysql', [sql, servicePort('mysql-admin', PORTS.mysqlAdmin)], HEADLESS),
    // The operator sets the label once the primary is ready. The probe would be later.
    service('mysql', [sql], {
      name: ROLE_SERVICES.primary,
      selector: inRole('primary'),
      publishNotReadyAddresses: true,
    }),
    service('mysql', [sql], { name: ROLE_SERVICES.replicas, selector: inRole('replica') }),
    disruptionBudget('mysql'),
    statefulSet(settings, isFurtherShard),
  ];
}
