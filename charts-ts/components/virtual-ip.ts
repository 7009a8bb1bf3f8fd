import type {
  V1ConfigMap,
  V1Container,
  V1DaemonSet,
  V1Namespace,
  V1PodSpec,
} from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import { APP, LABELS, PORTS, VIRTUAL_IP_CONFIG_MAP } from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import {
  ADDRESS_ANNOTATION,
  KEEPALIVED,
  KEEPALIVED_DIRECTORY,
  PRIORITIES_ANNOTATION,
  VIRTUAL_PORTS,
  virtualIpNamespace,
} from '../../common/deployment/virtual-ip-pods.ts';
import type { AgentSettings } from '../../operator/virtual-ip/config.ts';
import type { Manifest } from '../objects.ts';
import {
  containerBasics,
  healthProbes,
  httpProbe,
  podVariable,
  pullSecretsOf,
  scratch,
  variable,
} from '../pods.ts';
import { nodesFor, ON_EDGE_NODES } from '../scheduling.ts';

const RESOURCES = { cpu: '100m', memory: '256Mi' } as const;
const SELECTOR = { [LABELS.name]: APP, [LABELS.component]: KEEPALIVED } as const;
const RBAC = 'rbac.authorization.k8s.io';

/**
 * The ports of the virtual IP that are forwarded to nginx. The NodePorts are included, so that they
 * keep working when the virtual IP moves to another node.
 */
const forwardedPorts = ({ edge }: Settings): AgentSettings['ports'] => [
  { port: VIRTUAL_PORTS.http, target: PORTS.edge },
  { port: edge.nodePort, target: PORTS.edge },
  ...(edge.tls.secret === ''
    ? []
    : [
        { port: VIRTUAL_PORTS.https, target: PORTS.edgeHttps },
        { port: edge.tls.nodePort, target: PORTS.edgeHttps },
      ]),
];

function containerOf(settings: Settings): V1Container {
  const { namespace, edge } = settings;
  const basics = containerBasics(settings, 'keepalived', RESOURCES);
  const agent: AgentSettings = {
    ...edge.virtualIp,
    namespace,
    directory: KEEPALIVED_DIRECTORY,
    ports: forwardedPorts(settings),
  };
  return {
    ...basics,
    name: KEEPALIVED,
    command: commandOf('virtual-ip', ['--max-semi-space-size=1']),
    env: [
      variable('VIRTUAL_IP_SETTINGS', JSON.stringify(agent)),
      podVariable('NODE_NAME', 'spec.nodeName'),
    ],
    ports: [{ name: 'status', containerPort: edge.virtualIp.statusPort }],
    readinessProbe: httpProbe('/healthz', 'status', { periodSeconds: 2, timeoutSeconds: 2 }),
    ...healthProbes('status'),
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: {
      ...basics.securityContext,
      // NET_ADMIN is for the address and nftables, and NET_RAW for VRRP and ARP packets. SYS_NICE
      // keeps VRRP advertisements on time on a busy node.
      capabilities: { drop: ['ALL'], add: ['NET_ADMIN', 'NET_RAW', 'SYS_NICE'] },
    },
    volumeMounts: [{ name: 'run', mountPath: KEEPALIVED_DIRECTORY }],
  };
}

const podOf = (settings: Settings): V1PodSpec => ({
  hostNetwork: true,
  serviceAccountName: KEEPALIVED,
  enableServiceLinks: false,
  ...pullSecretsOf(settings),
  ...nodesFor(settings, 'edge'),
  affinity: ON_EDGE_NODES,
  // Runs as root, because added capabilities such as NET_ADMIN take effect only for root.
  securityContext: { runAsUser: 0, runAsGroup: 0, seccompProfile: { type: 'RuntimeDefault' } },
  terminationGracePeriodSeconds: 15,
  containers: [containerOf(settings)],
  volumes: [scratch('run', '1Mi', 'Memory')],
});

const daemonSet = (settings: Settings): Manifest =>
  ({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: {
      name: KEEPALIVED,
      namespace: virtualIpNamespace(settings.namespace),
      labels: SELECTOR,
    },
    spec: {
      selector: { matchLabels: SELECTOR },
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1, maxSurge: 0 } },
      // Lets a new pod finish VRRP preemption before the rollout stops the next pod.
      minReadySeconds: 5,
      template: {
        metadata: {
          labels: SELECTOR,
          annotations: {
            [ADDRESS_ANNOTATION]: settings.edge.virtualIp.address,
            [PRIORITIES_ANNOTATION]: settings.edge.virtualIp.priorities.join(),
          },
        },
        spec: podOf(settings),
      },
    },
  }) satisfies V1DaemonSet;

/**
 * A role for the agent, with its binding.
 * @param account the namespace of the agent's ServiceAccount
 * @param namespace the namespace of the Role, or undefined for a ClusterRole
 */
function grant(
  account: string,
  namespace: string | undefined,
  rule: { readonly resources: readonly string[]; readonly verbs: readonly string[] },
): readonly Manifest[] {
  const kind = namespace === undefined ? 'ClusterRole' : 'Role';
  const name = account;
  const header = {
    apiVersion: `${RBAC}/v1`,
    metadata: { name, labels: SELECTOR, ...(namespace === undefined ? {} : { namespace }) },
  };
  return [
    { ...header, kind, rules: [{ apiGroups: [''], ...rule }] },
    {
      ...header,
      kind: `${kind}Binding`,
      roleRef: { apiGroup: RBAC, kind, name },
      subjects: [{ kind: 'ServiceAccount', name: KEEPALIVED, namespace: account }],
    },
  ];
}

/**
 * The manifests that run keepalived on the nginx nodes to hold the virtual IP. keepalived runs in a
 * separate, privileged namespace.
 */
export function virtualIp(settings: Settings): readonly Manifest[] {
  const own = virtualIpNamespace(settings.namespace);
  const labels = Object.fromEntries(
    ['enforce', 'audit', 'warn'].map((mode) => [
      `pod-security.kubernetes.io/${mode}`,
      'privileged',
    ]),
  );
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: own, labels } } satisfies V1Namespace,
    {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: KEEPALIVED, namespace: own, labels: SELECTOR },
    },
    ...grant(own, undefined, { resources: ['nodes'], verbs: ['list'] }),
    ...grant(own, settings.namespace, { resources: ['pods'], verbs: ['list', 'watch'] }),
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: {
        name: VIRTUAL_IP_CONFIG_MAP.name,
        namespace: settings.namespace,
        labels: SELECTOR,
      },
      data: { [VIRTUAL_IP_CONFIG_MAP.key]: String(settings.edge.virtualIp.statusPort) },
    } satisfies V1ConfigMap,
    daemonSet(settings),
  ];
}
