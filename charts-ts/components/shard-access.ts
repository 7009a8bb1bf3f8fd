import type { Settings } from '../../common/config/settings.ts';
import {
  APP,
  LABELS,
  PORTS,
  WORKLOADS,
  type Workload,
} from '../../common/deployment/kubernetes.ts';
import {
  SHARDS_CONFIG_MAP,
  shardGateways,
  shardNamespace,
  shardSecret,
} from '../../common/deployment/shard-names.ts';
import { HEADLESS, selectorOf, type Manifest } from '../objects.ts';
import { boundRole, onSecrets, rule } from '../rbac.ts';
import { shardRules, sharedSecrets } from './maintenance.ts';

/*
 * The Roles and NetworkPolicies that connect an installation to the namespaces of its additional
 * shards.
 */

function roles(settings: Settings, shard: number): readonly Manifest[] {
  const { namespace } = settings;
  const reconciler = { name: WORKLOADS.maintenance, namespace };
  const shared = sharedSecrets(settings);
  return [
    ...boundRole(reconciler, { name: `shard-${shard}`, namespace }, [
      rule('', 'configmaps', ['get', 'watch', 'patch'], [SHARDS_CONFIG_MAP]),
      ...onSecrets('write', [shardSecret(shard)]),
      ...onSecrets('read', shared),
    ]),
    ...boundRole(reconciler, { name: 'installation' }, [
      ...shardRules(settings),
      ...onSecrets('write', shared),
    ]),
  ];
}

const pods = (workloads: readonly Workload[]): object => ({
  matchLabels: { [LABELS.name]: APP },
  matchExpressions: [{ key: LABELS.component, operator: 'In', values: workloads }],
});

const peer = (namespace: string, workloads: readonly Workload[]): object => ({
  namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
  podSelector: pods(workloads),
});

/**
 * The allowed connections from the main namespace to an additional shard's pods. `backup` is
 * included because the maintenance reconciler waits for a new shard's first verified backup.
 */
const CONNECTIONS = [
  { from: ['web', 'gateway', 'operator', 'maintenance'], to: 'mysql' },
  { from: ['maintenance'], to: 'operator' },
  { from: ['maintenance'], to: 'backup' },
] as const;

const policies = ({ namespace }: Settings, shard: number): readonly Manifest[] =>
  CONNECTIONS.flatMap(({ from, to }) => {
    const header = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' };
    const ports = [{ port: PORTS[to], protocol: 'TCP' }];
    const egress = [{ to: [peer(shardNamespace(namespace, shard), [to])], ports }];
    const ingress = [{ from: [peer(namespace, from)], ports }];
    return [
      {
        ...header,
        metadata: { name: `shard-${shard}-${to}`, namespace },
        spec: { podSelector: pods(from), policyTypes: ['Egress'], egress },
      },
      {
        ...header,
        metadata: { name: `installation-${to}` },
        spec: { podSelector: pods([to]), policyTypes: ['Ingress'], ingress },
      },
    ];
  });

/** Lets a shard's operator query the gateways for the session counts of a failover. */
function gatewayAccess({ namespace, gateway }: Settings, shard: number): readonly Manifest[] {
  if (gateway.replicas === 0) return [];
  const name = shardGateways(shard);
  const header = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' };
  const ports = [{ port: PORTS.gatewayMetrics, protocol: 'TCP' }];
  const egress = [{ to: [peer(namespace, ['gateway'])], ports }];
  const ingress = [{ from: [peer(shardNamespace(namespace, shard), ['operator'])], ports }];
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name, namespace },
      spec: {
        ...HEADLESS,
        selector: selectorOf('gateway'),
        ports,
      },
    },
    {
      ...header,
      metadata: { name, namespace },
      spec: { podSelector: pods(['gateway']), policyTypes: ['Ingress'], ingress },
    },
    {
      ...header,
      metadata: { name: 'installation-gateways' },
      spec: { podSelector: pods(['operator']), policyTypes: ['Egress'], egress },
    },
  ];
}

/**
 * The Roles and NetworkPolicies that give the main namespace access to an additional shard. Objects
 * without an explicit namespace are created in the shard's namespace. No object is shared between
 * shards, so applying older manifests that omit this shard does not overwrite the objects that give
 * access to it.
 */
export const shardAccess = (settings: Settings, shard: number): readonly Manifest[] => [
  ...roles(settings, shard),
  ...policies(settings, shard),
  ...gatewayAccess(settings, shard),
];
