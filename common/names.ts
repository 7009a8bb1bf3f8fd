/** The names that several programs share. */

/** The schema with the service's tables. */
export const DATABASE = 'holdfast';

/** Tables in {@link DATABASE}, created by the service's schema migrations. */
export const TABLES = { property: 'property', change: 'row_change' } as const;

/** The operator's own schema. It is read-only for all other components. */
export const OPERATOR_DATABASE = 'holdfast_operator';
/**
 * The schema that stores an online migration's state. The migration never copies or replicates this
 * schema.
 */
export const FOLLOW_DATABASE = 'holdfast_follow';

/** The table with the epoch row, which identifies the current primary. */
export const EPOCH_TABLE = `${OPERATOR_DATABASE}.epoch`;

/** Scheduled events do not run while this table has a row, which a restore inserts. */
export const EVENT_HOLD_TABLE = `${OPERATOR_DATABASE}.scheduled_events_held`;

/** MySQL accounts, one for each purpose. Every member has all of them, with the same passwords. */
export const USERS = {
  /** For the operator. Uses the admin port. */
  operator: 'holdfast_operator',
  /**
   * For replication and CLONE. Has CONNECTION_ADMIN, so replicas stay connected in `offline_mode`.
   */
  replication: 'holdfast_replication',
  /** For the service's DML and procedure calls. `offline_mode` and `read_only` block it. */
  service: 'holdfast_service',
  /** For the service's schema migrations, which create tables and procedures. */
  migration: 'holdfast_migration',
  /** For the process that starts and stops mysqld. Uses the admin port. */
  supervisor: 'holdfast_supervisor',
} as const;

/**
 * The account with which an online migration writes data to the cluster. Unlike the accounts in
 * {@link USERS}, this account is replicated between members, and exists only during the migration.
 */
export const FOLLOWER_USER = 'holdfast_follower';

/**
 * The account with which readers stream the binary log from the gateway. It is created like a
 * declared account with the role `cdc`, and has no access to any table.
 */
export const READER_USER = 'holdfast_reader';

/**
 * The account of mysqld_exporter. Each member creates it outside replication, and accepts it only
 * from its own host.
 */
export const MONITOR_USER = 'holdfast_monitor';

/** The role with the privileges that bypass replication. root activates it with `SET ROLE ALL`. */
export const UNSAFE_ROLE = 'holdfast_unsafe';

/** The named lock (`GET_LOCK`) that an operator must hold on a member to change it. */
export const MEMBER_LOCK = 'holdfast.operator';
/** The named lock of the session that runs a CLONE. Meanwhile, no operator changes the member. */
export const CLONE_LOCK = 'holdfast.clone';
/** The named lock that the operator takes on the primary to make the gateways drain. */
export const SWITCHOVER_LOCK = 'holdfast.switchover';
/**
 * The prefix of the named lock with which the operator marks a session that it kills for blocking an
 * applier. The rest of the name is the session's connection ID.
 */
export const EVICTED_LOCK = 'holdfast.evicted.';
/**
 * How many epochs (promotion numbers) to skip after data loss. The records of recent promotions may
 * be lost too, so the jump must be large enough to pass every number that they could have used.
 */
export const SKIPPED_EPOCHS = 1000;
export const GATEWAY_LOCK_PREFIX = 'holdfast.gateway.';
/** The named lock that a gateway holds on the primary until it has drained. */
export const gatewayLock = (index: number): string => GATEWAY_LOCK_PREFIX + index;
/**
 * The maximum number of gateways, which is limited because they share one range of connection IDs.
 */
export const MAX_GATEWAYS = 64;
/**
 * The table of gateway leases, with one row per gateway process that has had sessions. A lease
 * reserves a range of GTID tags, with which that process identifies its commits after a failover.
 */
export const LEASE_TABLE = `${OPERATOR_DATABASE}.gateway_leases`;
/**
 * The prefix of the named lock that a gateway process holds while it is in contact with the
 * primary. The rest of the name is the gateway process's ID.
 */
export const ALIVE_LOCK = 'holdfast.alive.';
/** The same for a lock that a gateway holds while it has no sessions. */
export const EMPTY_LOCK = 'holdfast.empty.';
/**
 * The prefix of the user variable that marks a gateway's sessions. The rest of the name is the
 * gateway process's ID.
 */
export const PROCESS_MARK = 'holdfast.process.';

/**
 * A replication channel that is never started. Its SOURCE_HOST persists the highest epoch (failover
 * generation number) that the member has accepted.
 */
export const EPOCH_CHANNEL = 'epoch';

/**
 * The SOURCE_HOST of a member that was fenced (detached from its primary for a failover). It
 * prevents replication even after a restart, because `.invalid` never resolves (RFC 2606).
 */
export const FENCED_HOST = 'fenced.invalid';

/**
 * Encodes an epoch (failover generation number) as a host name, to store it in the SOURCE_HOST of
 * {@link EPOCH_CHANNEL}.
 * @param epoch an integer ≥ 1
 */
export const promisedEpochHost = (epoch: number): string => `epoch-${epoch}.invalid`;

/**
 * Encodes an epoch as a host name, like {@link promisedEpochHost}. The `-last-copy` suffix records
 * that the member storing this name had the cluster's only copy of the data.
 * @param epoch an integer ≥ 1
 */
export const lastCopyHost = (epoch: number): string => `epoch-${epoch}-last-copy.invalid`;

/** The prefix of all Redis keys. */
export const REDIS_KEYS = 'holdfast:';

/** The name under which the Sentinels know the Redis master. */
export const REDIS_MASTER = 'holdfast';

/**
 * The Redis cache topologies and their server counts. `sentinel` is one master with replicas,
 * `double` stores every cached response on both servers, and `sharded` partitions the responses.
 */
export const CACHE_LAYERS = { sentinel: 3, double: 2, sharded: 3 } as const;

/** One of {@link CACHE_LAYERS}. */
export type CacheLayer = keyof typeof CACHE_LAYERS;

/** The URL path of the API's property resource. */
export const API_PATH = '/api/property';

/** Names of headers and cookies. */
export const HTTP = {
  /** A client's own idempotency key. */
  idempotencyKey: 'idempotency-key',
  /** nginx → Koa: the request ID, which is the same for all retries. Clients cannot set it. */
  requestId: 'x-request-id',
  /** nginx → Koa: seconds since the client's request, such as `1.250`. */
  waited: 'x-waited',
  /** nginx → Koa: the latest expiry time for a cached response, as `@` plus Unix seconds. */
  edgeUntil: 'x-edge-until',
  /** Koa → nginx: allows caching the response, by echoing {@link HTTP.edgeUntil}. */
  accelExpires: 'x-accel-expires',
  /** Koa → nginx: retry on another Koa instance. Sent while there is no primary. */
  accelRedirect: 'x-accel-redirect',
  /** The named nginx location that {@link HTTP.accelRedirect} points to. */
  againLocation: '@again',
  /** Sent to clients: nginx's cache status, such as HIT, MISS, STALE or BYPASS. */
  edgeCache: 'x-cache',
  /** Sent to clients only if a response may be stale, with the reason (docs/reference/api.md). */
  freshness: 'x-freshness',
  /**
   * A signed cookie with the replication position of the client's last write, for read-your-writes
   * consistency.
   */
  seenCookie: 'holdfast_seen',
} as const;

/** The address on which all processes of the local stack listen. */
export const LOOPBACK = '127.0.0.1';

/** The user variable in which the backup process shows the operator what it has archived. */
export const ARCHIVED_VARIABLE = 'holdfast_archived';
