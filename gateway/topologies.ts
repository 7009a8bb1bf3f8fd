import type { Logger } from 'pino';
import { encryptionBy } from '../mysql-client/encryption.ts';
import { WatchedTopology } from '../mysql-client/topology.ts';
import { readShards } from '../service/shards/config.ts';
import type { GatewayOptions } from './gateway.ts';

/**
 * Starts to watch the members of each shard that the environment names.
 * @throws ConfigError
 */
export function watchShards(
  account: 'service' | 'operator',
  poolSize: number,
  parent: Logger,
): GatewayOptions['shards'] {
  const all = readShards(process.env, account);
  return all.map(({ members, user, password, ca }, shard) => {
    const log = all.length === 1 ? parent : parent.child({ shard });
    const login = { user, password, encryption: encryptionBy(ca) };
    const targets = members.map((member) => ({ member, ...login }));
    return { ca, log, topology: new WatchedTopology({ targets, poolSize, log }) };
  });
}
