/** The names that several programs share. */

/** The schema with the service's tables. */
export const DATABASE = 'holdfast';

/** Tables of {@link DATABASE}, which the service's migrations make. */
export const TABLES = { property: 'property', change: 'row_change' } as const;

/** The operator's own schema. All others may only read it. */
export const OPERATOR_DATABASE = 'holdfast_operator';
/** Has the state of a migration. It is never copied or followed. */
export const FOLLOW_DATABASE = 'holdfast_follow';

/** The table with the epoch row, which says who is the primary. */
export const EPOCH_TABLE = `${OPERATOR_DATABASE}.epoch`;

/** Where version 0.1.0 had it: see operator/mysql/epoch-row.ts. */
export const OLD_EPOCH_TABLE = `${DATABASE}.epoch`;

/** MySQL accounts, one for each purpose. Every member has all of them, with the same passwords. */
export const USERS = {
  /** For the operator. Uses the admin port. */
  operator: 'holdfast_operator',
  /**
   * For replication and CLONE. Has CONNECTION_ADMIN, so replicas stay connected in `offline_mode`.
   */
  replication: 'holdfast_replication',
  /** For the service: rows and procedures. `offline_mode` and `read_only` stop it. */
  service: 'holdfast_service',
  /** For the service's migrations: tables and procedures. */
  migration: 'holdfast_migration',
  /** For the process that starts and stops mysqld. Uses the admin port. */
  supervisor: 'holdfast_supervisor',
} as const;

/** Writes the copy of a migration. Unlike {@link USERS}, it is replicated and exists only meanwhile. */
export const FOLLOWER_USER = 'holdfast_follower';

/** Has the privileges that can bypass replication. root activates it with `SET ROLE ALL`. */
export const UNSAFE_ROLE = 'holdfast_unsafe';

/** The `GET_LOCK` name of the operator that may change a member. */
export const MEMBER_LOCK = 'holdfast.operator';
/** The operator takes it on the primary to ask the gateways to drain. */
export const SWITCHOVER_LOCK = 'holdfast.switchover';
export const GATEWAY_LOCK_PREFIX = 'holdfast.gateway.';
/** A gateway holds it on the primary until it has drained. */
export const gatewayLock = (index: number): string => GATEWAY_LOCK_PREFIX + index;
/** Limited by the range of connection IDs. */
export const MAX_GATEWAYS = 64;
/** A row for each gateway process that has had sessions. It alone may use the GTID tags of its slot. */
export const LEASE_TABLE = `${OPERATOR_DATABASE}.gateway_leases`;
/** With a process's ID, the named lock that it holds for as long as the primary hears from it. */
export const ALIVE_LOCK = 'holdfast.alive.';
/** With a process's ID, the user variable that marks its sessions. */
export const PROCESS_MARK = 'holdfast.process.';

/**
 * A replication channel that is never started. Its SOURCE_HOST keeps the promised epoch on disk.
 */
export const EPOCH_CHANNEL = 'epoch';

/**
 * SOURCE_HOST of a fenced member, which replicates nobody, also after a restart. `.invalid` never
 * resolves (RFC 2606).
 */
export const FENCED_HOST = 'fenced.invalid';

/**
 * SOURCE_HOST on {@link EPOCH_CHANNEL} that promises an epoch.
 * @param epoch a whole number ≥ 1
 */
export const promisedEpochHost = (epoch: number): string => `epoch-${epoch}.invalid`;

/**
 * The same for a member that was then the last one with data.
 * @param epoch a whole number ≥ 1
 */
export const lastCopyHost = (epoch: number): string => `epoch-${epoch}-last-copy.invalid`;

/** Begins the name of each key in Redis. */
export const REDIS_KEYS = 'holdfast:';

/** The name under which the Sentinels know the Redis master. */
export const REDIS_MASTER = 'holdfast';

/**
 * How Redis keeps pages, with the number of servers. `sentinel`: in one master with replicas;
 * `double`: every page in both servers; `sharded`: each server has a part of them.
 */
export const CACHE_LAYERS = { sentinel: 3, double: 2, sharded: 3 } as const;

/** One of {@link CACHE_LAYERS}. */
export type CacheLayer = keyof typeof CACHE_LAYERS;

/** The path of properties. */
export const API_PATH = '/api/property';

/** Names of headers and cookies. */
export const HTTP = {
  /** A client's own idempotency key. */
  idempotencyKey: 'idempotency-key',
  /**
   * nginx → Koa: the id of the client's request, the same for all attempts. Never the client's
   * own.
   */
  requestId: 'x-request-id',
  /** nginx → Koa: seconds since the client's request, such as `1.250`. */
  waited: 'x-waited',
  /** nginx → Koa: until when nginx may cache the answer, as `@` and seconds since 1970. */
  edgeUntil: 'x-edge-until',
  /** Koa → nginx: allows that, with the value of {@link HTTP.edgeUntil}. */
  accelExpires: 'x-accel-expires',
  /** Koa → nginx: try another Koa, in this location. Sent while there is no primary. */
  accelRedirect: 'x-accel-redirect',
  /** That location. */
  againLocation: '@again',
  /** For clients: HIT, MISS, STALE, BYPASS… of nginx's cache. */
  edgeCache: 'x-cache',
  /** For clients: why an answer may be old (docs/reference/api.md); absent when it is not. */
  freshness: 'x-freshness',
  /** The position of a client's last write, signed. */
  seenCookie: 'holdfast_seen',
} as const;

/** The address on which all processes of the local stack listen. */
export const LOOPBACK = '127.0.0.1';
