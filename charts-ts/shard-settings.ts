import type { V1EnvVar } from '@kubernetes/client-node';
import type { Settings } from '../common/config/settings.ts';
import { CERTIFICATE_SECRET, serviceHost } from '../common/deployment/kubernetes.ts';
import {
  SHARDS_VARIABLE,
  furtherShards,
  shardGateways,
  shardNamespace,
  shardRepository,
  shardSecret,
} from '../common/deployment/shard-names.ts';
import { USERS } from '../common/names.ts';
import { fromSecret, membersVariable, variable } from './pods.ts';

/**
 * The settings of an additional shard, which is a database-only installation in its own namespace.
 */
export function shardSettings(settings: Settings, shard: number): Settings {
  const { namespace, mysql, gateway, monitoring, backup, restore } = settings;
  const own = (repository: string): string => repository && shardRepository(repository, shard);
  return {
    ...settings,
    namespace: shardNamespace(namespace, shard),
    databaseOnly: true,
    databases: [],
    accounts: [],
    mysql: { ...mysql, shards: 1 },
    gateway: { ...gateway, replicas: 0 },
    readers: { ...settings.readers, replicas: 0 },
    monitoring: { ...monitoring, grafanaDashboard: false },
    backup: { ...backup, repository: own(backup.repository) },
    restore: {
      ...restore,
      repository: own(restore.repository),
      cluster: restore.cluster.split(',')[shard]?.trim() ?? '',
    },
  };
}

/** The environment variables by which an additional shard's operator finds the gateways. */
export const gatewayVariables = (
  { namespace, gateway, cluster }: Settings,
  shard: number,
): V1EnvVar[] =>
  shard === 0 || gateway.replicas === 0
    ? []
    : [
        variable('SHARD', shard),
        variable('GATEWAY_SERVICE', serviceHost(shardGateways(shard), namespace, cluster.domain)),
        variable('GATEWAY_COUNT', gateway.replicas),
      ];

/**
 * The environment variables that a container needs to connect to shards 1 and higher. The variables
 * refer to one Secret per shard, which exists only once the shard is ready. The container therefore
 * cannot start until all those shards are ready.
 */
export function shardVariables(settings: Settings, account: 'service' | 'operator'): V1EnvVar[] {
  const { shards } = settings.mysql;
  if (shards === 1) return [];
  const ofShard = (shard: number): V1EnvVar[] => {
    const name = shardSecret(shard);
    return [
      membersVariable(shardSettings(settings, shard)),
      fromSecret('MYSQL_CA', { name, key: CERTIFICATE_SECRET.ca }),
      fromSecret(`MYSQL_${account.toUpperCase()}_PASSWORD`, { name, key: USERS[account] }),
    ].map((one) => Object.assign(one, { name: `${one.name}_${shard}` }));
  };
  return [variable(SHARDS_VARIABLE, shards), ...furtherShards(shards).flatMap(ofShard)];
}
