import type { V1Volume, V1VolumeProjection } from '@kubernetes/client-node';
import { liveVariables } from '../../common/config/sections/gateway.ts';
import { MAX_SHARDS } from '../../common/config/sections/shards.ts';
import type { Settings } from '../../common/config/settings.ts';
import { passwordVariable } from '../../common/deployment/gateway-settings.ts';
import {
  CERTIFICATE_SECRET,
  SECRET,
  WORKLOADS,
  membersIn,
} from '../../common/deployment/kubernetes.ts';
import { furtherShards, shardNamespace, shardSecret } from '../../common/deployment/shard-names.ts';
import { membersText } from '../../common/mysql/members.ts';
import { USERS } from '../../common/names.ts';
import { configMap, type Manifest } from '../objects.ts';
import { SETTINGS_MOUNT } from '../pods.ts';

/*
 * The settings that a running gateway reloads from its volume. The settings list every possible
 * shard, so adding a shard changes no pod spec. The gateway starts using a shard when that shard's
 * Secret appears.
 */

const POSSIBLE_SHARDS = furtherShards(MAX_SHARDS);

export function gatewayConfigMap(settings: Settings): Manifest {
  const { namespace, cluster } = settings;
  const members = POSSIBLE_SHARDS.map((shard): [string, string] => [
    `MYSQL_MEMBERS_${shard}`,
    membersText(membersIn(shardNamespace(namespace, shard), cluster.domain)),
  ]);
  return configMap('gateway', { ...liveVariables(settings), ...Object.fromEntries(members) });
}

const credentialsOf = (shard: number): V1VolumeProjection => ({
  secret: {
    name: shardSecret(shard),
    optional: true,
    items: [
      { key: USERS.service, path: passwordVariable(shard) },
      { key: CERTIFICATE_SECRET.ca, path: `MYSQL_CA_${shard}` },
    ],
  },
});

export const GATEWAY_SETTINGS_VOLUME: V1Volume = {
  name: SETTINGS_MOUNT.name,
  projected: {
    defaultMode: 0o440,
    sources: [
      { configMap: { name: WORKLOADS.gateway } },
      { secret: { name: SECRET.name, items: [{ key: USERS.service, path: passwordVariable(0) }] } },
      ...POSSIBLE_SHARDS.map(credentialsOf),
    ],
  },
};
