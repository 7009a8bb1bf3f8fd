import type { V1Container, V1EnvVar, V1PodSpec, V1Volume } from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import {
  COUNTS,
  LABELS,
  PORTS,
  SECRET,
  STATE_CONFIG_MAP,
  STATE_KEYS,
  WEB_READY_SERVICE,
  redisAddresses,
} from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import { API_PATH, CACHE_LAYERS, USERS } from '../../common/names.ts';
import { withMemberHosts } from '../member-hosts.ts';
import {
  HEADLESS,
  disruptionBudget,
  scaledDeployment,
  service,
  servicePort,
  type Manifest,
} from '../objects.ts';
import {
  LOOKUP_THREADS,
  caVariable,
  containerBasics,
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
import { shardVariables } from '../shard-settings.ts';
import { rebindingVariables, withTokens } from './access.ts';

/** The UID of the image's non-root user. */
const USER = 1000;

/**
 * How long a starting process may wait for the database, in seconds. The limit is high, because
 * restarting the process would not help.
 */
const WAIT_FOR_DATA_S = 3600;

/** Where the operator's current list of Sentinels or Redis servers is mounted. */
const DISCOVERY_PATH = '/etc/holdfast-redis';

/** The workload that the API connects to in order to discover Redis. */
const discovered = ({ redis }: Settings): 'redis' | 'sentinel' =>
  redis.layer === 'sentinel' ? 'sentinel' : 'redis';

/**
 * The environment variables for the Redis cache. They list the addresses for the default number of
 * Redis or Sentinel pods. Using the configured number would restart the web pods whenever Redis is
 * scaled. The API uses these addresses only until the operator publishes the current ones in
 * `DISCOVERY_PATH`.
 */
function cacheOf(settings: Settings): V1EnvVar[] {
  const { layer } = settings.redis;
  const workload = discovered(settings);
  const [name, count] =
    layer === 'sentinel'
      ? ['REDIS_SENTINELS', COUNTS.sentinel]
      : ['REDIS_SERVERS', CACHE_LAYERS[layer]];
  return [
    ...(layer === 'sentinel' ? [] : [variable('CACHE', layer)]),
    variable(name, redisAddresses(settings.namespace, workload, count, settings.cluster.domain)),
    variable(`${name}_FILE`, `${DISCOVERY_PATH}/${STATE_KEYS[workload]}`),
  ];
}

function discoveryVolume(settings: Settings): V1Volume {
  const key = STATE_KEYS[discovered(settings)];
  const items = [{ key, path: key }];
  return { name: 'discovery', configMap: { name: STATE_CONFIG_MAP, items, optional: true } };
}

const environmentOf = (settings: Settings): V1EnvVar[] => [
  podVariable('NAME', 'metadata.name'),
  LOOKUP_THREADS,
  variable('PORT', PORTS.web),
  variable('METRICS_PORT', PORTS.webMetrics),
  membersVariable(settings),
  ...cacheOf(settings),
  variable('CACHE_MEMORY_MB', settings.web.cacheMemoryMB),
  variable('LOG_LEVEL', settings.logLevel),
  caVariable('mysql', settings),
  caVariable('redis', settings),
  secretVariable('MYSQL_SERVICE_PASSWORD', USERS.service),
  secretVariable('REDIS_PASSWORD', SECRET.redisService),
  secretVariable('COOKIE_SECRET', SECRET.cookie),
  ...shardVariables(settings, 'service'),
  ...rebindingVariables(settings),
];

const containerOf = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'holdfast', settings.web.resources),
  name: 'web',
  ...listening(commandOf('service'), environmentOf(settings)),
  ports: [
    { name: 'web', containerPort: PORTS.web },
    { name: 'metrics', containerPort: PORTS.webMetrics },
  ],
  // The startup probe requests one row from the API, so a rollout waits until the new pod can read
  // from the database. The probe uses /startupz instead if reads need a token. It also does so with
  // several shards, because the request for a row fails while any shard is down.
  startupProbe: httpProbe(
    settings.api.auth === 'all' || settings.mysql.shards > 1 ? '/startupz' : `${API_PATH}?limit=1`,
    'web',
    {
      periodSeconds: 1,
      timeoutSeconds: 3,
      failureThreshold: WAIT_FOR_DATA_S,
    },
  ),
  readinessProbe: httpProbe('/readyz', 'web', {
    periodSeconds: 1,
    // The timeout is long, because on busy nodes a short one would mark all pods as not ready at
    // once. The operator detects an unresponsive pod sooner than this probe, and takes that pod out
    // of service.
    timeoutSeconds: 5,
    failureThreshold: 3,
  }),
  livenessProbe: healthProbes('web').livenessProbe,
  // Delay the shutdown, so that the pod keeps serving until kube-proxy on every node has stopped
  // routing to the pod.
  lifecycle: { preStop: { exec: { command: ['sleep', '3'] } } },
  volumeMounts: [
    { name: 'tmp', mountPath: '/tmp' },
    { name: 'discovery', mountPath: DISCOVERY_PATH, readOnly: true },
  ],
});

const podOf = (settings: Settings): V1PodSpec => ({
  ...podBasics(settings, 'web', USER),
  shareProcessNamespace: true,
  // The API process exits within 10 seconds of SIGTERM, so 30 seconds leave a margin.
  terminationGracePeriodSeconds: 30,
  containers: [containerOf(settings)],
  volumes: [scratch('tmp', '64Mi'), discoveryVolume(settings)],
});

/**
 * The Koa Deployment and its two Services. nginx first sends a request to the ClusterIP Service,
 * which routes to ready pods. If the request fails there, nginx tries each pod of the headless
 * Service, ready or not.
 */
export const web = (settings: Settings): readonly Manifest[] => [
  service('web', [servicePort('web', PORTS.web)], {
    selector: { [LABELS.inService]: 'yes' },
    ...HEADLESS,
  }),
  service('web', [servicePort('web', PORTS.web)], {
    name: WEB_READY_SERVICE,
    selector: { [LABELS.inService]: 'yes' },
  }),
  disruptionBudget('web'),
  scaledDeployment('web', {
    replicas: settings.web.replicas,
    maxSurge: 1,
    pod: withMemberHosts(withTokens(settings, podOf(settings))),
  }),
];
