import { MAX_COUNTS, MIN_COUNTS, type Counts } from '../../../common/config/sections/counts.ts';
import type { MemberAddress } from '../../../common/mysql/members.ts';
import { LOOPBACK } from '../../../common/names.ts';
import type { Topology } from '../stack/config.ts';
import { membersFrom, numbered, pathsIn, portsFrom } from '../stack/layout.ts';

/**
 * The addresses at which the local processes reach each other. By default, processes connect
 * directly. A drill can enable links, which are TCP proxies that it can cut. The following
 * connections then go through the proxies: operator to members, replicas to primary, nginx to Koa,
 * and web-0 to MySQL and Redis.
 */

/**
 * The member addresses that the operator connects to. The replicas use the same addresses to reach
 * the primary.
 */
export const membersForOperator = ({ basePort, linkPort }: Topology): readonly MemberAddress[] =>
  membersFrom(basePort).map((member, index) => {
    if (linkPort === undefined) return member;
    const { mysql, mysqlAdmin } = portsFrom(linkPort);
    return { ...member, port: mysql(index), adminPort: mysqlAdmin(index) };
  });

/**
 * The port of the fault-injection proxy between the first API process (web-0) and a MySQL member.
 */
export const webToMysql = (linkPort: number, index: number): number => linkPort + 90 + index;

/**
 * The member addresses that a Koa process uses.
 * @param web the index of the Koa process
 */
export const membersForWeb = (config: Topology, web: number): readonly MemberAddress[] =>
  membersFrom(config.basePort).map((member, index) => {
    if (config.linkPort === undefined || web > 0) return member;
    return { ...member, port: webToMysql(config.linkPort, index) };
  });

/** The ports on which nginx reaches the Koa processes. */
export const portsOfWeb = ({
  basePort,
  linkPort,
  counts,
}: Topology & { readonly counts?: Counts }): readonly number[] =>
  numbered('web', counts).map(({ index }) => portsFrom(linkPort ?? basePort).web(index));

/**
 * The Sentinels' addresses as `HOST:PORT,…`, or those of the Redis servers if there are no
 * Sentinels.
 */
export function redisAddresses(
  { basePort, linkPort, cacheLayer }: Topology,
  counts: Counts,
  isLinked: boolean,
): string {
  const kind = cacheLayer === 'sentinel' ? 'sentinel' : 'redis';
  const ports = portsFrom(isLinked ? (linkPort ?? basePort) : basePort);
  return numbered(kind, counts)
    .map(({ index }) => `${LOOPBACK}:${ports[kind](index)}`)
    .join(',');
}

/**
 * The environment variables with which an API process finds Redis. Their values must not change
 * when Redis is scaled, or the process would be restarted. So one variable lists only the servers
 * that always exist, and another names a file with the full list.
 * @param web the index of the API process
 */
export function redisSettings(
  config: Topology,
  web: number,
  dataDir: string,
): Readonly<Record<string, string>> {
  const { basePort, linkPort, cacheLayer } = config;
  const isLinked = linkPort !== undefined && web === 0;
  const list = redisAddresses(config, MIN_COUNTS, isLinked);
  const file = pathsIn(dataDir).redisAddresses(isLinked);
  if (cacheLayer !== 'sentinel')
    return { CACHE: cacheLayer, REDIS_SERVERS: list, REDIS_SERVERS_FILE: file };
  const sentinels = { REDIS_SENTINELS: list, REDIS_SENTINELS_FILE: file };
  if (!isLinked) return sentinels;
  // The Sentinels report Redis's real ports, so the client needs a NAT map to connect through the
  // fault-injection proxies instead.
  const real = portsFrom(basePort);
  const reached = portsFrom(linkPort);
  const nat = numbered('redis', MAX_COUNTS.local).map(
    ({ index }) => `${LOOPBACK}:${real.redis(index)}=${LOOPBACK}:${reached.redis(index)}`,
  );
  return { ...sentinels, REDIS_NAT: nat.join(',') };
}
