import { COUNTS } from '../deployment/kubernetes.ts';

/** A setting from release 0.1.0 that no longer has any effect. */
export interface DeprecatedSetting {
  /** The reason, which completes the warning "it is ignored: …". */
  readonly why: string;
  /**
   * If set, the only value that the setting accepts. Any other value is an error, as in earlier
   * releases.
   */
  readonly only?: number;
}

/** These settings are still accepted, but cause a warning. */
export const DEPRECATED_SETTINGS: ReadonlyMap<string, DeprecatedSetting> = new Map([
  ['mysql.members', { why: `there are always ${COUNTS.mysql} members`, only: COUNTS.mysql }],
  ['mysql.syncRelayLog', { why: 'the relay log is synced unless mysql.durability is received' }],
  ['redis.servers', { why: 'redis.replicas sets the number of servers', only: COUNTS.redis }],
  ['edge.hostPorts', { why: 'kind-config.yaml maps the host ports' }],
]);

/** Environment variables of 0.1.0 that service/compat.ts reads. */
export const DEPRECATED_VARIABLES: readonly string[] = [
  'MYSQL_POOL_SIZE',
  'WRITE_DEADLINE_MS',
  'WRITE_AGAIN_MS',
  'READ_DEADLINE_MS',
  'SLOW_REQUEST_MS',
  'CACHE_TTL_S',
  'COLD_START_MS',
];
