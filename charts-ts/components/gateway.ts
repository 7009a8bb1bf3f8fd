import type {
  V1Container,
  V1EnvVar,
  V1PodSpec,
  V1StatefulSet,
  V1Volume,
} from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import { SETTINGS_VARIABLE } from '../../common/deployment/gateway-settings.ts';
import { PORTS, TLS_FILES } from '../../common/deployment/kubernetes.ts';
import { commandLineOf, commandOf } from '../../common/deployment/programs.ts';
import { USERS } from '../../common/names.ts';
import { admissionVariable } from '../admission.ts';
import { watchingHosts, withMemberHosts } from '../member-hosts.ts';
import {
  disruptionBudget,
  metaOf,
  selectorOf,
  service,
  servicePort,
  type Manifest,
} from '../objects.ts';
import {
  CERTIFICATE_MOUNT,
  SETTINGS_MOUNT,
  caVariable,
  certificateVolume,
  containerBasics,
  healthProbes,
  httpProbe,
  listening,
  membersVariable,
  podBasics,
  podVariable,
  secretVariable,
  variable,
} from '../pods.ts';
import { shardVariables } from '../shard-settings.ts';
import { GATEWAY_SETTINGS_VOLUME, gatewayConfigMap } from './gateway-settings.ts';
import { SITE_VARIABLE } from './site.ts';

/** The UID of the image's non-root user. */
const USER = 1000;

/**
 * Seconds for which a terminating pod keeps serving. Meanwhile kube-proxy removes the pod from the
 * Service, and short-lived connections finish.
 */
const PRE_STOP_S = 5;

/**
 * How long a stopping gateway waits for open transactions. It exceeds `holdSeconds`, the longest
 * wait for a new primary, because a node drain may evict the gateway and the primary together.
 */
const drainSeconds = ({ gateway }: Settings): number => gateway.holdSeconds + 10;

/**
 * The gateway's start command. It takes the StatefulSet ordinal from the pod's name, because the
 * pod-index label requires Kubernetes 1.28.
 */
const START =
  'export GATEWAY_INDEX="${POD_NAME##*-}"; ' +
  `exec ${commandLineOf('gateway', ['--max-semi-space-size=4'])}`;

const FOLLOWS_SETTINGS = variable(SETTINGS_VARIABLE, SETTINGS_MOUNT.mountPath);

const membersOf = (settings: Settings): V1EnvVar[] => [
  membersVariable(settings),
  caVariable('mysql', settings),
];

const installerVariables = (settings: Settings): V1EnvVar[] => [
  ...membersOf(settings),
  secretVariable('MYSQL_OPERATOR_PASSWORD', USERS.operator),
];

/**
 * Returns a sidecar container for the operator's pods, if there are several shards. The sidecar
 * creates the gateway's stored procedures on all shards, and then idles. If the gateway's pod did
 * this at startup, one unavailable shard would keep the gateway from serving the other shards.
 */
export function procedureContainers(settings: Settings): V1Container[] {
  if (settings.mysql.shards === 1) return [];
  const script = `until ${commandLineOf('install-procedures')}; do sleep 10; done && exec env -i sleep infinity`;
  return [
    {
      ...containerBasics(settings, 'holdfast', settings.operator.migrationResources),
      name: 'procedures',
      command: ['sh', '-c', script],
      env: [
        ...installerVariables(settings),
        admissionVariable(),
        variable('LOG_LEVEL', settings.logLevel),
        ...shardVariables(settings, 'operator'),
      ],
    },
  ];
}

/**
 * The init container that creates the gateway's stored procedures on shard 0. Only this container
 * of the pod gets the operator's password, and it exits before any client connects.
 */
const installerOf = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'holdfast', settings.gateway.resources),
  name: 'procedures',
  command: commandOf('install-procedures'),
  env: [...installerVariables(settings), FOLLOWS_SETTINGS],
  terminationMessagePolicy: 'FallbackToLogsOnError',
  volumeMounts: [SETTINGS_MOUNT],
});

const containerOf = (settings: Settings): V1Container => ({
  ...containerBasics(settings, 'holdfast', settings.gateway.resources),
  name: 'gateway',
  ...listening(
    ['sh', '-c', START],
    [
      podVariable('POD_NAME', 'metadata.name'),
      variable('GATEWAY_PORT', PORTS.gateway),
      variable('GATEWAY_READ_PORT', PORTS.gatewayRead),
      variable('METRICS_PORT', PORTS.gatewayMetrics),
      variable('GATEWAY_HOLD_SECONDS', settings.gateway.holdSeconds),
      variable('GATEWAY_GRACE_SECONDS', settings.gateway.graceSeconds),
      variable('GATEWAY_DRAIN_SECONDS', drainSeconds(settings)),
      variable('GATEWAY_CERTIFICATE', TLS_FILES.certificate),
      variable('GATEWAY_KEY', TLS_FILES.key),
      ...membersOf(settings),
      SITE_VARIABLE,
      FOLLOWS_SETTINGS,
    ],
  ),
  ports: [
    { name: 'mysql', containerPort: PORTS.gateway },
    { name: 'mysql-read', containerPort: PORTS.gatewayRead },
    { name: 'metrics', containerPort: PORTS.gatewayMetrics },
  ],
  // During a failover, new clients must be held, not refused. So the probe fails only when this
  // gateway is withdrawn, which must take effect at once, or after a long silence.
  readinessProbe: httpProbe('/readyz', 'metrics', {
    periodSeconds: 1,
    timeoutSeconds: 9,
    failureThreshold: 1,
  }),
  ...healthProbes('metrics'),
  lifecycle: { preStop: { exec: { command: ['sleep', String(PRE_STOP_S)] } } },
  terminationMessagePolicy: 'FallbackToLogsOnError',
  volumeMounts: [CERTIFICATE_MOUNT, SETTINGS_MOUNT],
});

function certificateOf(settings: Settings): V1Volume {
  const { secret: secretName } = settings.gateway.tls;
  return secretName === ''
    ? certificateVolume('gateway', settings)
    : { name: CERTIFICATE_MOUNT.name, secret: { secretName, defaultMode: 0o440 } };
}

const podOf = (settings: Settings): V1PodSpec => ({
  ...podBasics(settings, 'gateway', USER),
  shareProcessNamespace: true,
  terminationGracePeriodSeconds:
    PRE_STOP_S + settings.gateway.graceSeconds + drainSeconds(settings) + 10,
  initContainers: [watchingHosts(installerOf(settings), 'MYSQL_OPERATOR_PASSWORD')],
  containers: [containerOf(settings)],
  volumes: [certificateOf(settings), GATEWAY_SETTINGS_VOLUME],
});

/**
 * The manifests of the gateway, the MySQL endpoint for applications. It is a StatefulSet, because
 * each running gateway needs a unique GATEWAY_INDEX. The StatefulSet is generated even with zero
 * replicas, so that `kubectl apply` can turn the gateway off.
 */
export const gateway = (settings: Settings): readonly Manifest[] => [
  gatewayConfigMap(settings),
  service(
    'gateway',
    [servicePort('mysql', PORTS.gateway), servicePort('mysql-read', PORTS.gatewayRead)],
    {
      annotations: settings.gateway.serviceAnnotations,
      // The default is left unset, so that applying it keeps a type that was set with kubectl.
      ...(settings.gateway.service !== 'ClusterIP' && { type: settings.gateway.service }),
    },
  ),
  disruptionBudget('gateway'),
  {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: metaOf('gateway'),
    spec: {
      replicas: settings.gateway.replicas,
      serviceName: 'gateway',
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'RollingUpdate' },
      selector: { matchLabels: selectorOf('gateway') },
      template: {
        metadata: { labels: selectorOf('gateway') },
        spec: withMemberHosts(podOf(settings)),
      },
    },
  } satisfies V1StatefulSet,
];
