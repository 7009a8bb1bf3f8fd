import { MEMBERS_SETTING, type MemberAddress } from '../mysql/members.ts';
import { DATABASE, USERS } from '../names.ts';
import { type Variables, integer, readConfig, text } from './environment.ts';

/**
 * The most shards whose row ID ranges all fit in a JavaScript safe integer. See
 * service/shards/map.ts.
 */
export const MAX_ADDRESSABLE_SHARDS = 512;

const COUNT = {
  variable: 'MYSQL_SHARDS',
  parse: integer({ min: 1, max: MAX_ADDRESSABLE_SHARDS }),
  fallback: 1,
  meaning: 'number of shards',
} as const;

const SHARD = {
  variable: 'SHARD',
  parse: integer({ min: 0, max: MAX_ADDRESSABLE_SHARDS - 1 }),
  fallback: -1,
  meaning: 'the shard that MYSQL_MEMBERS is prepared as',
} as const;

/**
 * Reads the shard number from the SHARD environment variable.
 * @returns undefined in an installation with one shard
 */
export function readShardNumber(env: Variables): number | undefined {
  const { shard } = readConfig({ shard: SHARD }, env);
  return shard < 0 ? undefined : shard;
}

/** The options of a client for one shard. */
export interface ShardAccess {
  readonly members: readonly Omit<MemberAddress, 'adminPort'>[];
  readonly user: string;
  readonly password: string;
  readonly database: string;
  readonly ca: string;
}

/**
 * Reads an account's connection options for each shard. The variables of shard 0 have no suffix,
 * and the others end in `_1`, `_2` and so on.
 * @throws ConfigError
 */
export const readShards = (
  env: Variables,
  account: 'service' | 'operator' = 'service',
): readonly ShardAccess[] =>
  Array.from({ length: readConfig({ count: COUNT }, env).count }, (_, shard) => {
    const suffix = shard === 0 ? '' : `_${shard}`;
    const settings = {
      members: { ...MEMBERS_SETTING, variable: MEMBERS_SETTING.variable + suffix },
      password: {
        variable: `MYSQL_${account.toUpperCase()}_PASSWORD${suffix}`,
        parse: text,
        secret: true,
        meaning: `password of ${USERS[account]} on shard ${shard}`,
      },
      ca: {
        variable: `MYSQL_CA${suffix}`,
        parse: text,
        // A shard without its own CA certificate uses that of shard 0, so that a missing variable
        // does not turn off TLS.
        fallback: env['MYSQL_CA'] ?? '',
        meaning: `CA certificate (PEM) that verifies the members of shard ${shard}`,
      },
    } as const;
    return { ...readConfig(settings, env), user: USERS[account], database: DATABASE };
  });
