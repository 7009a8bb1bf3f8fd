import { parseEndpoints, type Endpoint, type MemberAddress } from './members.ts';

/* The contract between the operator and the sync proxies. See docs/internals/durability.md. */

/** The number of ports of one sync proxy: its status port, then one for each other member. */
export const SYNC_PROXY_PORTS = 3;

/** A port of a sync proxy, and the member to which that port forwards connections. */
export interface ProxyRoute {
  readonly proxy: Endpoint;
  readonly source: Endpoint;
}

/**
 * Lists the routes of one member's sync proxy. Replication channels store these ports, so their
 * order must never change.
 * @param proxy the host name under which the member's mysqld reaches its proxy, and the status port
 */
export const proxyRoutes = (
  member: string,
  members: readonly MemberAddress[],
  proxy: Endpoint,
): readonly ProxyRoute[] =>
  members
    .filter(({ name }) => name !== member)
    .map(({ host, port }, index) => ({
      proxy: { host: proxy.host, port: proxy.port + 1 + index },
      source: { host, port },
    }));

/** Whether a host is a loopback address. A local stack's proxies have one of their own. */
export const isLoopback = (host: string): boolean => /^127(\.\d+){3}$/.test(host);

export const SYNC_PROXIES_SETTING = {
  variable: 'SYNC_PROXIES',
  parse: parseEndpoints,
  meaning:
    'comma-separated HOST:STATUS_PORT of the sync proxy of each member, in the order of ' +
    "MYSQL_MEMBERS; HOST must resolve to a loopback address on the member's machine",
  fallback: [] as readonly Endpoint[],
} as const;

/**
 * A request that a sync proxy leaves pending until its mysqld begins to exit, and the body of the
 * response.
 */
export const MYSQLD_EXIT = { path: '/mysqld-exit', body: 'exiting\n' } as const;

/** The response to `GET /status` on a sync proxy. Counters start at 0 when the proxy starts. */
export interface SyncProxyReport {
  /** The error of a failed sync, for as long as a relay log that it may have damaged exists. */
  readonly syncError: string | null;
  /** The proxy has received SIGTERM, and exits when its last connection closes. */
  readonly isStopping: boolean;
  /** The age of the sync in flight, ms; null if there is none. */
  readonly syncingMs: number | null;
  /** The number of completed syncs. */
  readonly syncs: number;
  /** The total duration of those syncs, ms. */
  readonly syncMs: number;
}
