import type {
  V1Container,
  V1EnvVar,
  V1PodSpec,
  V1StatefulSet,
  V1StatefulSetSpec,
} from '@kubernetes/client-node';
import { countsOf } from '../../common/config/sections/counts.ts';
import type { Settings } from '../../common/config/settings.ts';
import {
  MAX_REDIS_PODS,
  PASSWORDS_PATH,
  PORTS,
  REDIS_CLI,
  SECRET,
  TLS_FILES,
  podNames,
} from '../../common/deployment/kubernetes.ts';
import { REDIS_MASTER, USERS } from '../../common/names.ts';
import {
  listening,
  redisAccess,
  sentinelAccess,
  sentinelTimeouts,
  sharedRedis,
} from '../../common/servers/redis/settings.ts';
import { REDIS_CLAIM } from '../../common/upgrades/redis-claims.ts';
import {
  HEADLESS,
  checksum,
  disruptionBudget,
  podService,
  scaledMetaOf,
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
  domainOf,
  passwordsVolume,
  podBasics,
  podVariable,
  scratch,
  script,
  settingsVolume,
  variable,
} from '../pods.ts';

/** The UID of the image's non-root user. */
const USER = 999;

const redisConf = (settings: Settings): string => `bind * -::*
protected-mode no
dir /run/redis
${listening({ port: PORTS.redis, tls: TLS_FILES })}${sharedRedis(settings.redis)}`;

/** The configuration shared by all Sentinels. `sentinel-conf.sh` adds the master and the peers. */
const SENTINEL_CONF = `bind * -::*
${listening({ port: PORTS.sentinel, tls: TLS_FILES })}protected-mode no
daemonize no
logfile ""
dir /data
# Names, since a pod's address changes. Each pod has a Service: its name resolves at all times.
sentinel resolve-hostnames yes
sentinel announce-hostnames yes
sentinel announce-port ${PORTS.sentinel}
`;

/**
 * Shell functions that run redis-cli and print the ACL settings. The shell substitutes the
 * passwords.
 */
function accessScript(): string {
  const passwords = {
    password: `$(password ${SECRET.redis})`,
    servicePassword: `$(password ${SECRET.redisService})`,
  };
  const printing = (name: string, text: string): string =>
    `${name}() {\n  cat <<SETTINGS\n${text}SETTINGS\n}\n`;
  return [
    `password() { cat "${PASSWORDS_PATH}/$1"; }\n`,
    `# redis_cli ARGUMENTS…: asks a server or a Sentinel, which have 2 s for the answer.
redis_cli() {
  REDISCLI_AUTH=$(password ${SECRET.redis}) timeout 2 ${REDIS_CLI} "$@" 2>/dev/null
}\n`,
    `# The same without a timeout.
redis_session() { REDISCLI_AUTH=$(password ${SECRET.redis}) ${REDIS_CLI} "$@" 2>/dev/null; }\n`,
    `certificate=${TLS_FILES.certificate}\ncertificate_key=${TLS_FILES.key}\n`,
    // These values are written into the script instead of the pod's environment. During an upgrade,
    // pods of the earlier release also run the new script, and would lack the variables.
    `# The first pods, whatever the counts are. A starting pod finds the master through them.
first_servers='${podNames('redis').join(' ')}'
first_sentinels='${podNames('sentinel').join(' ')}'
max_pods=${MAX_REDIS_PODS}
service_user=${USERS.service}\n`,
    printing(
      'sentinel_timeouts',
      sentinelTimeouts()
        .map((line) => `sentinel ${line}\n`)
        .join(''),
    ),
    printing('redis_access', redisAccess(passwords)),
    printing('sentinel_access', sentinelAccess(passwords)),
  ].join('\n');
}

type Server = 'redis' | 'sentinel';

/** The files that the pods of each workload read. None depends on the number of replicas. */
const filesOf = (server: Server, settings: Settings): Record<string, string> => ({
  'access.sh': accessScript(),
  'redis-group.sh': script('redis-group.sh'),
  ...(server === 'redis'
    ? {
        'redis.conf': redisConf(settings),
        'redis-prestop.sh': script('redis-prestop.sh'),
        'redis.sh': script('redis.sh'),
      }
    : {
        'sentinel.conf': SENTINEL_CONF,
        'sentinel-conf.sh': script('sentinel-conf.sh'),
        'sentinel.sh': script('sentinel.sh'),
      }),
});

/** The settings and scripts of Redis and Sentinel. */
export const redisFiles = (settings: Settings): Record<string, string> => ({
  ...filesOf('redis', settings),
  ...filesOf('sentinel', settings),
});

const environmentOf = (settings: Settings): V1EnvVar[] => [
  podVariable('POD_NAME', 'metadata.name'),
  variable('SERVERS_DOMAIN', domainOf(settings)),
  variable('REDIS_PORT', PORTS.redis),
  variable('SENTINEL_PORT', PORTS.sentinel),
  variable('MASTER_NAME', REDIS_MASTER),
];

const MOUNTS = [SETTINGS_MOUNT, PASSWORDS_MOUNT, CERTIFICATE_MOUNT];

const redisContainer = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'redis', settings.redis.resources),
  name: 'redis',
  command: ['sh', `${SETTINGS_PATH}/redis.sh`],
  env: [variable('CACHE', settings.redis.layer), ...environmentOf(settings)],
  ports: [{ name: 'redis', containerPort: PORTS.redis }],
  // Sends PING until Redis has responded once. A TCP probe would make Redis log a failed TLS
  // handshake each time.
  startupProbe: {
    exec: { command: ['sh', '-c', `. ${SETTINGS_PATH}/access.sh; redis_cli PING`] },
    periodSeconds: 3,
    timeoutSeconds: 10,
    failureThreshold: 100,
  },
  lifecycle: { preStop: { exec: { command: ['sh', `${SETTINGS_PATH}/redis-prestop.sh`] } } },
  volumeMounts: [
    { name: 'run', mountPath: '/run/redis' },
    { name: 'nothing', mountPath: '/data' },
    ...MOUNTS,
  ],
});

const sentinelContainer = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'redis', settings.redis.sentinelResources),
  name: 'sentinel',
  command: ['sh', `${SETTINGS_PATH}/sentinel.sh`],
  env: environmentOf(settings),
  ports: [{ name: 'sentinel', containerPort: PORTS.sentinel }],
  // The Sentinel container has no Kubernetes probes. On a busy node, running a probe would use up
  // the container's small CPU share, and delay the Sentinel's own responses.
  volumeMounts: [{ name: 'state', mountPath: '/data' }, ...MOUNTS],
});

const podOf = (server: Server, settings: Settings): V1PodSpec => ({
  ...podBasics(settings, server, USER),
  // Keeps the server from running as PID 1, which ignores signals that have no handler.
  shareProcessNamespace: true,
  terminationGracePeriodSeconds: 30,
  containers: [server === 'redis' ? redisContainer(settings) : sentinelContainer(settings)],
  volumes: [
    settingsVolume('redis'),
    passwordsVolume([SECRET.redis, SECRET.redisService]),
    certificateVolume(server, settings),
    ...(server === 'redis'
      ? [scratch('run', '16Mi', 'Memory'), scratch('nothing', '16Mi')]
      : // This volume is deleted with the pod, so a Sentinel that is added again has no stale state.
        [scratch('state', '16Mi')]),
  ],
});

const statefulSet = (
  server: Server,
  settings: Settings,
  more: Partial<V1StatefulSetSpec>,
): Manifest =>
  ({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: scaledMetaOf(server, countsOf(settings)[server]),
    spec: {
      serviceName: server,
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'RollingUpdate' },
      selector: { matchLabels: selectorOf(server) },
      // Gives a new server time to sync from the master, and a new Sentinel time to find its peers,
      // before the rollout stops the next pod.
      minReadySeconds: 5,
      template: {
        metadata: { labels: selectorOf(server), annotations: checksum(filesOf(server, settings)) },
        spec: podOf(server, settings),
      },
      ...more,
    },
  }) satisfies V1StatefulSet;

/** The headless Service, and one for each pod that scaling may create. */
function servicesOf(server: Server): readonly Manifest[] {
  const ports = [servicePort(server, PORTS[server])];
  return [
    service(server, ports, HEADLESS),
    ...podNames(server, MAX_REDIS_PODS).map((pod) => podService(server, pod, ports)),
  ];
}

/** The Redis servers and the Sentinels. */
export const redis = (settings: Settings): readonly Manifest[] => [
  ...servicesOf('redis'),
  ...servicesOf('sentinel'),
  disruptionBudget('redis'),
  disruptionBudget('sentinel'),
  statefulSet('redis', settings, {
    ...(settings.create.redisClaims && {
      volumeClaimTemplates: [claim(REDIS_CLAIM, 'redis', settings.redis.storage)],
    }),
    persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Delete' },
  }),
  // A topology without Sentinels gets zero replicas, because `kubectl apply` would not delete an
  // omitted StatefulSet.
  statefulSet('sentinel', settings, settings.redis.layer === 'sentinel' ? {} : { replicas: 0 }),
];
