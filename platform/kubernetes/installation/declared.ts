import { CERTIFICATE_SECRET } from '../../../common/deployment/kubernetes.ts';
import { SHARDS_VARIABLE } from '../../../common/deployment/shards.ts';
import type { Declared } from '../../../maintenance/databases/declared.ts';

const { env } = process;

/** What the manifests tell the reconciler. Each sidecar of release 0.3.0 gets only a part of it. */
export const DECLARED = {
  shards: Number(env[SHARDS_VARIABLE] ?? 1),
  databases: JSON.parse(env['DATABASES'] ?? '[]') as readonly Declared[],
  hasGateway: env['HAS_GATEWAY'] === 'yes',
  hasApi: env['HAS_API'] !== 'no',
  hasBackups: env['HAS_BACKUPS'] !== 'no',
  followerMemoryMiB: Number(env['FOLLOWER_MEMORY_MIB'] ?? 2048),
  /** The user's Secrets that each shard gets a copy of. */
  sharedSecrets: JSON.parse(env['SHARED_SECRETS'] ?? '[]') as readonly string[],
  /** The Secret with the CA certificate, in the namespace of each shard. */
  caSecret: env['CA_SECRET'] ?? CERTIFICATE_SECRET.name,
  /** Only for those sidecars, which may not read that Secret. */
  caOf: (shard: number): string | undefined => env[shard === 0 ? 'MYSQL_CA' : `MYSQL_CA_${shard}`],
} as const;
