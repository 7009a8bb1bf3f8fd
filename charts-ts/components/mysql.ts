import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type {
  V1Container,
  V1EnvVar,
  V1PodSpec,
  V1StatefulSet,
  V1VolumeMount,
} from '@kubernetes/client-node';
import { mebibytes } from '../../common/config/quantity.ts';
import type { Settings } from '../../common/config/settings.ts';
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
import {
  accountStatements,
  monitorStatements,
  NO_ACCOUNTS,
  requirementStatement,
  type Account,
} from '../../common/servers/mysql/accounts.ts';
import { initFile } from '../../common/servers/mysql/init-file.ts';
import { renderOptions } from '../../common/servers/mysql/options.ts';
import { sharedSettings } from '../../common/servers/mysql/settings.ts';
import { defaultZoneStatements } from '../../common/servers/mysql/time-zones/default-time-zone.ts';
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
import { MYSQL_USER } from './in-mysql-image.ts';
import {
  EXPORTER_MOUNT,
  EXPORTER_VOLUME,
  exporterContainer,
  PASSWORD_FILE,
  PASSWORD_FILE_VARIABLE,
} from './mysql-exporter.ts';
import {
  READINESS_MOUNT,
  READINESS_PROBE,
  READINESS_VARIABLES,
  READINESS_VOLUME,
} from './mysql-readiness.ts';
import { SITE_VARIABLE } from './site.ts';
import { SYNC_PROXY_VOLUME, syncProxyAlias, syncProxyContainer } from './sync-proxy.ts';

const DEFAULT_ZONE_VARIABLE = 'MYSQL_DEFAULT_ZONE_SQL';

const keyOf = (account: Account): string => (account === 'root' ? SECRET.root : USERS[account]);

const ACCOUNTS: readonly Account[] = [...(Object.keys(USERS) as (keyof typeof USERS)[]), 'root'];

/**
 * A script that prints the `init_file`. The shell substitutes the passwords, which
 * contain no characters that need quoting.
 */
function accountsScript(): string {
  const variables = Object.fromEntries(
    ACCOUNTS.map((account) => [account, `$(password ${keyOf(account)})`]),
  ) as Record<Account, string>;
  const statements = initFile({
    accounts: `${accountStatements(variables, `${requirementStatement('SSL')};`)}\n$(monitor_account)`,
    defaultZone: `\${${DEFAULT_ZONE_VARIABLE}:-}`,
  });
  // The shell would replace the delimiter $$ with its process ID.
  const escaped = statements.replaceAll('$$', () => String.raw`\$\$`);
  return `# The account of the pod's exporter, if it has one. Its password lasts as long as the pod.
monitor_account() {
  file=\${${PASSWORD_FILE_VARIABLE}:-}
  [ -n "$file" ] || return 0
  if [ ! -s "$file" ]; then
    head -c 24 /dev/urandom | base64 >"$file.new" && mv "$file.new" "$file" || return 0
  fi
  cat <<STATEMENTS
${monitorStatements('$(cat "$file")')}
STATEMENTS
}
# Statements for each start, which make accounts that are missing.
accounts() {
  cat <<STATEMENTS
${escaped}STATEMENTS
}
# For new data.
no_accounts="${NO_ACCOUNTS}"
`;
}

/**
 * A replica's peak memory per byte of an incompressible transaction. On MySQL 9.7.4, a 200 MiB
 * transaction took 629 MiB. The factor applies only up to 1 GiB, because MySQL sends a larger
 * transaction uncompressed, in small binlog events.
 */
const MEMORY_PER_BYTE = 3.25;
const LARGEST_COMPRESSED_MIB = 1024;

/** Whether an option of `mysql.config` may turn on compression, also with a prefix like `loose_`. */
const enablesCompression = ([name, value]: readonly [string, unknown]): boolean =>
  name.endsWith('binlog_transaction_compression') && !/^(?:off|false|0)$/i.test(String(value));

/**
 * Returns the my.cnf line that limits the size of a transaction if the binary log is compressed. A
 * larger transaction would get every replica OOM-killed, and again after each restart.
 */
function transactionLimit({ mysql }: Settings): string {
  if (!Object.entries(mysql.config).some(enablesCompression)) return '';
  const largestMiB = Math.floor(mysql.burstMemoryMiB / MEMORY_PER_BYTE);
  return largestMiB >= LARGEST_COMPRESSED_MIB ? '' : `max_binlog_cache_size = ${largestMiB}M\n`;
}

/**
 * The path of the slow query log. mysql.sh copies the file to the pod's log, and limits its size.
 */
const SLOW_LOG = '/tmp/slow.log';

const sharedOf = ({ mysql, web }: Settings): string =>
  sharedSettings({
    ...mysql,
    memoryMiB: mebibytes(mysql.resources.memory),
    // Uses the initial size instead of `growTo`, because a volume expansion can fail.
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

/** Reads a script that is shared with the local stack. */
const shared = (name: string): string =>
  readFileSync(join(ROOT, 'common/servers/mysql', name), 'utf8');

/** MySQL's settings and scripts. */
export const mysqlFiles = (settings: Settings): Record<string, string> => ({
  'accounts.sh': accountsScript(),
  'my.cnf': myCnf(settings),
  'mysql-client.sh': script('mysql-client.sh'),
  'mysql-close-clients.sh': shared('close-clients.sh'),
  'mysql-damage.sh': shared('damage.sh'),
  'mysql-files.sh': shared('files.sh'),
  'mysql-prestop.sh': script('mysql-prestop.sh'),
  'mysql-readiness.sh': script('mysql-readiness.sh'),
  'mysql-ready.sh': readFileSync(join(ROOT, 'common/upgrades/mysql-ready.sh'), 'utf8'),
  'mysql-reserve.sh': shared('reserve.sh'),
  'mysql-rewind.sh': shared('rewind.sh'),
  'mysql-upgrade.sh': shared('../../upgrades/member-volume.sh'),
  'mysql.sh': script('mysql.sh'),
});

/**
 * Passes the user's mysqld options (`mysql.config`) in the pod's environment, instead of the
 * ConfigMap that all members share. If mysqld rejects the options, the rollout stops at the first
 * member, and the other members can still restart with their old options.
 */
function optionsOf({ mysql: { config } }: Settings): V1EnvVar[] {
  const texts = {
    MYSQL_OPTIONS: renderOptions(config),
    [DEFAULT_ZONE_VARIABLE]: defaultZoneStatements(config),
  };
  // Escapes each $ as $$, because Kubernetes would expand $(NAME) in an environment variable.
  return Object.entries(texts)
    .filter(([, text]) => text !== '')
    .map(([name, text]) =>
      variable(
        name,
        text.replaceAll('$', () => '$$'),
      ),
    );
}

const environmentOf = ({ namespace, cluster }: Settings): V1EnvVar[] => [
  podVariable('POD_NAME', 'metadata.name'),
  podVariable('POD_UID', 'metadata.uid'),
  podVariable('POD_IP', 'status.podIP'),
  SITE_VARIABLE,
  variable('MEMBERS', podNames('mysql').join(' ')),
  variable('MEMBERS_DOMAIN', serviceHost(WORKLOADS.mysql, namespace, cluster.domain)),
  variable('MYSQL_ADMIN_PORT', PORTS.mysqlAdmin),
  variable('MYSQL_SUPERVISOR_USER', USERS.supervisor),
  variable('MYSQL_REPLICATION_USER', USERS.replication),
];

const withExporter = <T>({ monitoring }: Settings, part: T): readonly T[] =>
  monitoring.mysqlExporter ? [part] : [];

const containerOf = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'mysql', settings.mysql.resources),
  name: 'mysql',
  command: ['sh', `${SETTINGS_PATH}/mysql.sh`],
  env: [
    ...environmentOf(settings),
    variable('WARM_UP_SECONDS', settings.mysql.warmUpSeconds),
    ...READINESS_VARIABLES,
    ...optionsOf(settings),
    ...withExporter(settings, PASSWORD_FILE),
  ],
  ports: [
    { name: 'mysql', containerPort: PORTS.mysql },
    { name: 'mysql-admin', containerPort: PORTS.mysqlAdmin },
  ],
  // No liveness probe: it would kill a member during crash recovery or a re-seed.
  readinessProbe: READINESS_PROBE,
  lifecycle: { preStop: { exec: { command: ['sh', `${SETTINGS_PATH}/mysql-prestop.sh`] } } },
  volumeMounts: [
    DATA_MOUNT,
    { name: 'run', mountPath: '/run/mysqld' },
    { name: 'tmp', mountPath: '/tmp' },
    SETTINGS_MOUNT,
    PASSWORDS_MOUNT,
    CERTIFICATE_MOUNT,
    READINESS_MOUNT,
    ...withExporter(settings, EXPORTER_MOUNT),
  ],
});

const DATA_MOUNT: V1VolumeMount = { name: 'data', mountPath: '/var/lib/mysql' };

function podOf(settings: Settings, ofFirstShard?: Settings['restore']): V1PodSpec {
  const { initContainers, volumes } = restoring(settings, DATA_MOUNT, ofFirstShard);
  return {
    ...podBasics(settings, 'mysql', MYSQL_USER),
    ...identityOf(settings.restore).spec,
    // Covers 20 s for a switchover, 2 s to close client connections, and a margin.
    terminationGracePeriodSeconds: settings.mysql.shutdownSeconds + 30,
    ...(initContainers.length === 0 ? {} : { initContainers }),
    hostAliases: [syncProxyAlias(settings)],
    // The kubelet starts containers in this order, so mysqld does not wait for the proxy's image.
    containers: [
      containerOf(settings),
      syncProxyContainer(settings, DATA_MOUNT),
      ...withExporter(settings, exporterContainer(settings)),
    ],
    volumes: [
      settingsVolume('mysql'),
      passwordsVolume(ACCOUNTS.map(keyOf)),
      certificateVolume('mysql', settings),
      scratch('run', '1Mi', 'Memory'),
      scratch('tmp', '1Gi'),
      SYNC_PROXY_VOLUME,
      READINESS_VOLUME,
      ...withExporter(settings, EXPORTER_VOLUME),
      ...volumes,
    ],
  };
}

const statefulSet = (settings: Settings, ofFirstShard?: Settings['restore']): Manifest =>
  ({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: expandableMetaOf('mysql', settings.mysql.storage.growTo),
    spec: {
      replicas: COUNTS.mysql,
      serviceName: 'mysql',
      // An ordered start would deadlock, because the first member waits for the second.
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
            'kubectl.kubernetes.io/default-container': 'mysql',
          },
        },
        spec: withMemberHosts(podOf(settings, ofFirstShard)),
      },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
      volumeClaimTemplates: [claim('data', 'mysql', settings.mysql.storage)],
    },
  }) satisfies V1StatefulSet;

/** The MySQL StatefulSet, and the Services for the primary and the replicas. */
export function mysql(settings: Settings, ofFirstShard?: Settings['restore']): readonly Manifest[] {
  const sql = servicePort('mysql', PORTS.mysql);
  const inRole = (role: string) => ({ [LABELS.role]: role, [LABELS.inService]: 'yes' });
  return [
    service('mysql', [sql, servicePort('mysql-admin', PORTS.mysqlAdmin)], HEADLESS),
    // The primary's Service ignores pod readiness, and relies on the role label. The operator sets
    // that label as soon as the primary is ready, before the readiness probe would succeed.
    service('mysql', [sql], {
      name: ROLE_SERVICES.primary,
      selector: inRole('primary'),
      publishNotReadyAddresses: true,
    }),
    service('mysql', [sql], { name: ROLE_SERVICES.replicas, selector: inRole('replica') }),
    disruptionBudget('mysql'),
    statefulSet(settings, ofFirstShard),
  ];
}
