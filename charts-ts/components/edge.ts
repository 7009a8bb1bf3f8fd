import { readFileSync } from 'node:fs';
import type { V1Container, V1PodSpec, V1ServicePort } from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import {
  LABELS,
  PORTS,
  WEB_READY_SERVICE,
  WORKLOADS,
  serviceHost,
} from '../../common/deployment/kubernetes.ts';
import { nginxConf } from '../../common/servers/nginx/conf.ts';
import { LEAVING } from '../../common/servers/nginx/health.ts';
import { WATCHDOG_SCRIPT } from '../../common/servers/nginx/watchdog.ts';
import {
  checksum,
  disruptionBudget,
  scaledDeployment,
  service,
  type Manifest,
} from '../objects.ts';
import {
  SETTINGS_MOUNT,
  SETTINGS_PATH,
  containerBasics,
  healthProbes,
  httpProbe,
  podBasics,
  podVariable,
  scratch,
  script,
  settingsVolume,
} from '../pods.ts';
import { httpsPorts, tlsOf, withHttps } from './https.ts';

/** The UID of the image's non-root user. */
const USER = 101;
const RUN = '/run/nginx';

/**
 * Seconds for which a stopping nginx keeps listening after it starts to report itself unhealthy.
 * Closing the socket earlier would reset the connections that still arrive. The delay covers three
 * failed probes, one second apart, and the update of the endpoints and kube-proxy.
 */
const LEAVING_S = 8;

/**
 * Seconds for which a terminating nginx pod keeps reporting itself ready, so that a load balancer
 * has time to deregister the pod. If the pod became unready, kube-proxy would stop delivering the
 * traffic that still arrives. The `LEAVING_S` delay follows this one.
 */
const drainSeconds = ({ edge }: Settings): number =>
  edge.service === 'LoadBalancer' ? edge.drainSeconds : 0;

/**
 * The tolerated difference, in seconds, between the start times of new nginx pods on different
 * nodes. The difference matters because a rollout terminates an old pod as soon as any new pod is
 * available, possibly on a node whose new pod is not ready yet.
 */
const START_SKEW_S = 20;

const conf = (settings: Settings): string =>
  nginxConf({
    directory: RUN,
    httpPort: PORTS.edge,
    healthPort: PORTS.edgeHealth,
    webPorts: [],
    cacheSeconds: settings.edge.cacheSeconds,
    tls: tlsOf(settings),
    access: settings.api,
    cluster: {
      webHost: serviceHost(WEB_READY_SERVICE, settings.namespace, settings.cluster.domain),
      webPodsHost: serviceHost(WORKLOADS.web, settings.namespace, settings.cluster.domain),
      webPort: PORTS.web,
      include: `${RUN}/here.conf`,
    },
  });

/** The start scripts and the configuration file of nginx. */
export const edgeFiles = (settings: Settings): Record<string, string> => ({
  'edge.sh': script('edge.sh'),
  'nginx.conf': conf(settings),
  'watchdog.sh': readFileSync(WATCHDOG_SCRIPT, 'utf8'),
});

const containerOf = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'nginx', settings.edge.resources),
  name: 'edge',
  command: ['sh', `${SETTINGS_PATH}/edge.sh`],
  env: [podVariable('POD_IP', 'status.podIP')],
  ports: [
    { name: 'edge', containerPort: PORTS.edge },
    { name: 'health', containerPort: PORTS.edgeHealth },
  ],
  readinessProbe: httpProbe('/healthz', 'health', {
    periodSeconds: 1,
    // With a short timeout, busy nodes could make all nginx pods unready at once. A long timeout is
    // safe, because the operator takes an unresponsive pod out of service without waiting for this
    // probe.
    timeoutSeconds: 5,
    failureThreshold: 3,
  }),
  ...healthProbes('health'),
  // The hook waits until no new connections arrive, and then stops nginx gracefully. SIGTERM would
  // abort the requests in flight.
  lifecycle: {
    preStop: {
      exec: {
        command: [
          'sh',
          '-c',
          `sleep ${drainSeconds(settings)}; touch ${RUN}/${LEAVING}; sleep ${LEAVING_S}; ` +
            `nginx -p ${RUN} -c ${SETTINGS_PATH}/nginx.conf -e stderr -s quit; ` +
            `while [ -e ${RUN}/nginx.pid ]; do sleep 0.2; done`,
        ],
      },
    },
  },
  volumeMounts: [
    { name: 'run', mountPath: RUN },
    { name: 'nothing', mountPath: '/var/cache/nginx' },
    SETTINGS_MOUNT,
  ],
});

const podOf = (settings: Settings): V1PodSpec => ({
  ...podBasics(settings, 'edge', USER),
  shareProcessNamespace: true,
  terminationGracePeriodSeconds: drainSeconds(settings) + 45,
  containers: [containerOf(settings)],
  // The watchdog empties the cache above 320 MiB. The rest is for a burst between two of its checks.
  volumes: [settingsVolume('edge'), scratch('run', '1Gi'), scratch('nothing', '1Mi')],
});

/** The nginx Deployment, and the Service for clients. */
export function edge(settings: Settings): readonly Manifest[] {
  const { replicas, service: type, nodePort, serviceAnnotations: annotations } = settings.edge;
  const port: V1ServicePort = {
    name: 'edge',
    port: 80,
    targetPort: 'edge',
    protocol: 'TCP',
    ...(type === 'NodePort' ? { nodePort } : {}),
  };
  return [
    service('edge', [port, ...httpsPorts(settings)], {
      selector: { [LABELS.inService]: 'yes' },
      annotations,
      type,
      ...(type !== 'ClusterIP' && { externalTrafficPolicy: 'Local' }),
    }),
    disruptionBudget('edge'),
    // A rollout starts all new pods first, so that no node is left without an nginx pod.
    scaledDeployment('edge', {
      replicas,
      maxSurge: '100%',
      minReadySeconds: START_SKEW_S,
      annotations: checksum(edgeFiles(settings)),
      pod: withHttps(settings, podOf(settings)),
    }),
  ];
}
