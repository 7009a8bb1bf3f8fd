import { createHash } from 'node:crypto';
import type { Endpoint } from '../../mysql/members.ts';
import { REDIS_KEYS, REDIS_MASTER, USERS } from '../../names.ts';
import type { CertificateFiles } from '../../security/certificate.ts';

/** The passwords of Redis. */
export interface RedisPasswords {
  /** The password with full access, for servers, Sentinels and administration. */
  readonly password: string;
  /** The password of the service's restricted ACL user. */
  readonly servicePassword: string;
}

/** Where a server or a Sentinel listens. */
export interface Listening {
  readonly port: number;
  /** If set, TLS is used for all incoming and outgoing connections. */
  readonly tls?: CertificateFiles;
}

/** The settings that differ between Redis servers. */
export interface RedisSettings extends RedisPasswords, Listening {
  /** The master that this server replicates; without one it is a master itself. */
  readonly replicaOf?: Endpoint;
  /** Redis's `maxmemory`. */
  readonly maxMemoryMiB?: number;
}

const quoted = (text: string): string => JSON.stringify(text);

/** Renders the port and TLS directives. Clients authenticate by password, not by certificate. */
export const listening = ({ port, tls }: Listening): string =>
  tls === undefined
    ? `port ${port}\n`
    : `port 0
tls-port ${port}
tls-replication yes
tls-auth-clients no
tls-ca-cert-file ${quoted(tls.ca)}
tls-cert-file ${quoted(tls.certificate)}
tls-key-file ${quoted(tls.key)}
`;

/** The base ACL rules: only PING and INFO, with which a client identifies the server. */
const LOGIN = 'on resetchannels -@all +ping +info';

/**
 * Renders a Redis server's passwords and ACL. An attacker who compromises the service can corrupt
 * cached responses, but cannot reconfigure, stop or flush a server.
 */
export const redisAccess = ({ password, servicePassword }: RedisPasswords): string =>
  `requirepass ${quoted(password)}
masterauth ${quoted(password)}
user ${USERS.service} ${LOGIN} +get +set ~${REDIS_KEYS}* >${servicePassword}
`;

/**
 * Renders a Sentinel's passwords and ACL. The ACL lets the API service look up the master's
 * address.
 */
export const sentinelAccess = ({ password, servicePassword }: RedisPasswords): string =>
  `requirepass ${quoted(password)}
user ${USERS.service} ${LOGIN} +sentinel|get-master-addr-by-name >${servicePassword}
sentinel sentinel-pass ${quoted(password)}
sentinel auth-pass ${REDIS_MASTER} ${quoted(password)}
`;

/**
 * The settings shared by all Redis servers, locally and on Kubernetes. Redis is only a cache, so
 * nothing is written to disk, not even for replication. Only keys with a TTL are evicted.
 */
export const sharedRedis = ({ maxMemoryMiB = 64 }: Pick<RedisSettings, 'maxMemoryMiB'>): string =>
  `daemonize no
supervised no
logfile ""
databases 1
save ""
appendonly no
rdb-del-sync-files yes
stop-writes-on-bgsave-error no
repl-diskless-sync yes
repl-diskless-sync-delay 0
repl-diskless-load on-empty-db
# Seconds. A replica notices a silent master, and a master a silent replica.
repl-timeout 5
repl-ping-replica-period 1
repl-backlog-size 1mb
replica-read-only yes
tcp-keepalive 10
shutdown-timeout 0
maxclients 1000
maxmemory ${maxMemoryMiB}mb
maxmemory-policy volatile-lru
`;

/** The settings file of a Redis server on this machine. */
export function renderRedis(settings: RedisSettings): string {
  const { replicaOf } = settings;
  const role = replicaOf === undefined ? '' : `replicaof ${replicaOf.host} ${replicaOf.port}\n`;
  return `# Written at each start: change common/servers/redis/settings.ts instead.
bind 127.0.0.1
protected-mode yes
${listening(settings)}${redisAccess(settings)}${sharedRedis(settings)}${role}`;
}

/** The settings that differ between Sentinels. */
export interface SentinelSettings extends RedisPasswords, Listening {
  /** The Sentinel's name, such as `sentinel-0`, from which its ID is derived. */
  readonly name: string;
  readonly master: Endpoint;
  readonly replicas: readonly Endpoint[];
  /** The other Sentinels. */
  readonly others: readonly (Endpoint & { readonly name: string })[];
}

/** Returns the ID by which other Sentinels know this Sentinel: 40 hexadecimal digits. */
export const sentinelId = (name: string): string =>
  createHash('sha1').update(`holdfast ${name}`).digest('hex');

/**
 * A Sentinel's timeout directives, locally and on Kubernetes, without their `sentinel` prefix.
 * @param downAfterMs must be well above one second. Sentinel can take a second to connect to a new
 * master, so a lower value would trigger another failover.
 */
export const sentinelTimeouts = (downAfterMs = 2000): readonly string[] => [
  `down-after-milliseconds ${REDIS_MASTER} ${downAfterMs}`,
  // Sentinel waits twice this timeout before it retries a failed failover.
  `failover-timeout ${REDIS_MASTER} 3000`,
];

/**
 * Renders the configuration of a local Sentinel. The configuration lists all Redis servers and
 * other Sentinels. Automatic discovery would take several seconds, during which the Sentinels would
 * have no quorum for a failover.
 */
export function sharedSentinel(
  settings: Omit<SentinelSettings, keyof (Listening & RedisPasswords)>,
): string {
  const { name, master, replicas, others } = settings;
  const quorum = Math.floor((others.length + 1) / 2) + 1;
  const lines = [
    `myid ${sentinelId(name)}`,
    `monitor ${REDIS_MASTER} ${master.host} ${master.port} ${quorum}`,
    ...sentinelTimeouts(),
    `parallel-syncs ${REDIS_MASTER} ${Math.max(1, replicas.length)}`,
    ...replicas.map(({ host, port }) => `known-replica ${REDIS_MASTER} ${host} ${port}`),
    ...others.map(
      (other) =>
        `known-sentinel ${REDIS_MASTER} ${other.host} ${other.port} ${sentinelId(other.name)}`,
    ),
  ];
  return lines.map((line) => `sentinel ${line}\n`).join('');
}

/** Renders a local Sentinel's initial configuration file, which Sentinel rewrites at runtime. */
export const renderSentinel = (settings: SentinelSettings): string => `bind 127.0.0.1
protected-mode yes
daemonize no
logfile ""
${listening(settings)}${sharedSentinel(settings)}${sentinelAccess(settings)}`;
