import {
  APP,
  LABELS,
  PORTS,
  WORKLOADS,
  type Workload,
} from '../../common/deployment/kubernetes.ts';
import { SHARDS_CONFIG_MAP, shardNamespace, shardSecret } from '../../common/deployment/shards.ts';
import type { Settings } from '../../config/settings.ts';
import type { Manifest } from '../objects.ts';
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
      rule('', 'configmaps', ['get', 'patch'], [SHARDS_CONFIG_MAP]),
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
 * Connections from the main namespace to a shard. The reconciler polls the shard's backup process
 * for its first verified backup.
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

/**
 * Permissions and policies in both namespaces; objects without a namespace are in the shard's.
 * None depends on the number of shards, so older manifests do not revoke them.
 */
export const shardAccess = (settings: Settings, shard: number): readonly Manifest[] => [
  ...roles(settings, shard),
  ...policies(settings, shard),
];
