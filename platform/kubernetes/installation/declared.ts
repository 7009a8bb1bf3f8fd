import { CERTIFICATE_SECRET } from '../../../common/deployment/kubernetes.ts';
import { SHARDS_VARIABLE } from '../../../common/deployment/shard-names.ts';
import type { Declared } from '../../maintenance/databases/declared.ts';

const { env } = process;

/** The maintenance reconciler's settings, read from its pod's environment. */
export const DECLARED = {
  shards: Number(env[SHARDS_VARIABLE] ?? 1),
  databases: JSON.parse(env['DATABASES'] ?? '[]') as readonly Declared[],
  hasGateway: env['HAS_GATEWAY'] === 'yes',
  hasApi: env['HAS_API'] !== 'no',
  /** True for a configured repository. The built-in one must not hold up an operation. */
  awaitsBackups: env['HAS_BACKUPS'] !== 'no',
  followerMemoryMiB: Number(env['FOLLOWER_MEMORY_MIB'] ?? 2048),
  /** The user's Secrets that each shard gets a copy of. */
  sharedSecrets: JSON.parse(env['SHARED_SECRETS'] ?? '[]') as readonly string[],
  /** The Secret with the CA certificate, in the namespace of each shard. */
  caSecret: env['CA_SECRET'] ?? CERTIFICATE_SECRET.name,
} as const;
