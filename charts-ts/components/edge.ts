import type { V1Container, V1PodSpec, V1ServicePort } from '@kubernetes/client-node';
import {
  LABELS,
  PORTS,
  WEB_READY_SERVICE,
  WORKLOADS,
  serviceHost,
} from '../../common/deployment/kubernetes.ts';
import type { Settings } from '../../config/settings.ts';
import { LEAVING, nginxConf } from '../../servers/nginx/conf.ts';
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
  httpProbe,
  liveness,
  podBasics,
  podVariable,
  scratch,
  script,
  settingsVolume,
} from '../pods.ts';
import { httpsPorts, tlsOf, withHttps } from './https.ts';

/** The image's own user. */
const USER = 101;
const RUN = '/run/nginx';

/**
 * Seconds between the moment when a stopping edge calls itself unhealthy and the moment when it
 * closes its socket. Until then it gets new connections, and a closing socket resets them. Needed
 * for three probes, a second apart, and for the endpoints and kube-proxy.
 */
const LEAVING_S = 8;

/**
 * Seconds before that in which a terminating edge stays ready. A load balancer needs them to remove
 * it, and kube-proxy sends traffic to a terminating pod only while it is ready.
 */
const drainSeconds = ({ edge }: Settings): number =>
  edge.service === 'LoadBalancer' ? edge.drainSeconds : 0;

/**
 * Seconds by which the new edge of one node may start later than that of another. For the first
 * available pod, a rollout ends an old one on any node, also where its successor is not yet ready.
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

/** nginx's settings. */
export const edgeFiles = (settings: Settings): Record<string, string> => ({
  'edge.sh': script('edge.sh'),
  'nginx.conf': conf(settings),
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
    // On busy nodes all pods are slow at once. The operator withdraws a silent one sooner.
    timeoutSeconds: 5,
    failureThreshold: 3,
  }),
  livenessProbe: liveness('health'),
  // New connections come for a while. Then nginx finishes its requests, which SIGTERM would cut.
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
  volumes: [settingsVolume('edge'), scratch('run', '512Mi'), scratch('nothing', '1Mi')],
});

/** The edges, and the Service for clients outside of the cluster. */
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
      externalTrafficPolicy: 'Local',
    }),
    disruptionBudget('edge'),
    // All new ones first, so that each node always has one.
    scaledDeployment('edge', {
      replicas,
      maxSurge: '100%',
      minReadySeconds: START_SKEW_S,
      annotations: checksum(edgeFiles(settings)),
      pod: withHttps(settings, podOf(settings)),
    }),
  ];
}
