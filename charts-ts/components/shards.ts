import type { V1Container, V1PolicyRule } from '@kubernetes/client-node';
import {
  APP,
  BACKUP_SECRET,
  CERTIFICATE_SECRET,
  LABELS,
  PORTS,
  SECRET,
  WORKLOADS,
  type Workload,
} from '../../common/kubernetes.ts';
import { USERS } from '../../common/names.ts';
import {
  SHARDS_CONFIG_MAP,
  SHARDS_VARIABLE,
  shardNamespace,
  shardSecret,
} from '../../common/shards.ts';
import type { Settings } from '../../config/settings.ts';
import type { Manifest } from '../objects.ts';
import {
  caVariable,
  containerBasics,
  domainVariable,
  podVariable,
  secretVariable,
  variable,
} from '../pods.ts';
import { operatorRole, rule } from '../rbac.ts';

/* What connects an installation with the namespaces of its further shards. */

/** The user's Secrets that the pods of a shard need in their own namespace. */
const sharedSecrets = ({ backup, restore, imagePullSecrets }: Settings): string[] => [
  ...(backup.repository === '' && restore.repository === '' ? [] : [BACKUP_SECRET]),
  ...imagePullSecrets,
];

const caSecret = ({ tls }: Settings): string => tls.secret || CERTIFICATE_SECRET.name;

/** The container of the operator's pods that adds shards, and keeps the copies of their Secrets. */
export function shardContainers(settings: Settings): V1Container[] {
  const { mysql, operator, backup, databaseOnly } = settings;
  if (mysql.shards === 1) return [];
  // It loads the Kubernetes client, as the operator does.
  const resources = { cpu: operator.migrationResources.cpu, memory: operator.resources.memory };
  return [
    {
      ...containerBasics(settings, 'holdfast', resources),
      name: 'shards',
      command: [
        'node',
        '--max-semi-space-size=1',
        '--optimize-for-size',
        '--max-old-space-size=96',
        'operator/kubernetes/shards/shards-process.ts',
      ],
      env: [
        podVariable('POD_NAMESPACE', 'metadata.namespace'),
        domainVariable(settings),
        variable(SHARDS_VARIABLE, mysql.shards),
        variable('HAS_API', databaseOnly ? 'no' : 'yes'),
        variable('HAS_BACKUPS', backup.repository === '' ? 'no' : 'yes'),
        variable('SHARED_SECRETS', JSON.stringify(sharedSecrets(settings))),
        variable('CA_SECRET', caSecret(settings)),
        caVariable('mysql', settings),
        secretVariable('MYSQL_SERVICE_PASSWORD', USERS.service),
      ],
    },
  ];
}

/** A rule without names would cover all Secrets. */
const onSecrets = (verbs: string[], names: string[]): V1PolicyRule[] =>
  names.length === 0 ? [] : [rule('', 'secrets', verbs, names)];

function roles(settings: Settings, shard: number): readonly Manifest[] {
  const { namespace } = settings;
  const shared = sharedSecrets(settings);
  return [
    ...operatorRole(namespace, { name: `shard-${shard}`, namespace }, [
      rule('', 'configmaps', ['get', 'patch'], [SHARDS_CONFIG_MAP]),
      ...onSecrets(['get', 'patch'], [shardSecret(shard)]),
      ...onSecrets(['get'], shared),
    ]),
    ...operatorRole(namespace, { name: 'installation' }, [
      ...onSecrets(['get'], [SECRET.name, caSecret(settings)]),
      ...onSecrets(['get', 'patch'], shared),
      ...(shared.length === 0 ? [] : [rule('', 'secrets', ['create'])]),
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

/** From the installation to a shard. The backup process is asked for its first verified backup. */
const CONNECTIONS = [
  { from: [WORKLOADS.web, WORKLOADS.gateway, WORKLOADS.operator], to: WORKLOADS.mysql },
  { from: [WORKLOADS.operator], to: WORKLOADS.backup },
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
