import { join } from 'node:path';
import type { Counts } from '../../../common/config/sections/counts.ts';
import { READER_PORT_OFFSET } from '../../../common/config/sections/readers.ts';
import type { Settings } from '../../../common/config/settings.ts';
import type { Endpoint, MemberAddress } from '../../../common/mysql/members.ts';
import { SYNC_PROXY_PORTS } from '../../../common/mysql/sync-proxy.ts';
import { LOOPBACK } from '../../../common/names.ts';

/** The environment that child processes inherit: this process's own, without npm's variables. */
export const inherited = (): Record<string, string> =>
  Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) =>
      value === undefined || /^npm_/i.test(name) ? [] : [[name, value]],
    ),
  );

/** How many processes there are of each kind, with the default settings. */
export const COUNTS = { mysql: 3, redis: 3, sentinel: 3, web: 2, nginx: 2 } as const;

/** A process's name, and its index among the processes of its kind. */
export interface NumberedProcess {
  readonly name: string;
  readonly index: number;
}

/**
 * Lists the processes of a kind, such as `mysql-0`, `mysql-1` and `mysql-2`.
 * @param counts the size of each tier. Defaults to {@link COUNTS}.
 */
export function numbered(kind: keyof typeof COUNTS, counts?: Counts): readonly NumberedProcess[] {
  const length =
    counts === undefined || kind === 'mysql'
      ? COUNTS[kind]
      : counts[kind === 'nginx' ? 'edge' : kind];
  return Array.from({ length }, (_, index) => ({ name: `${kind}-${index}`, index }));
}

const span = (first: number, last: number): readonly number[] =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);

/**
 * The API processes' ports, as offsets from the base port. The first ten processes get a contiguous
 * range. Further processes fill the gaps between other components' ports, so that those ports stay
 * the same.
 */
const WEB_OFFSETS = [...span(40, 49), ...span(3, 5), 8, 9, ...span(13, 19)];
const WEB_METRICS_OFFSETS = [...span(50, 59), ...span(61, 69), ...span(73, 75)];

/**
 * Where the sync proxies listen. With the maximum process counts, the stack's range has no free
 * ports, so they have a loopback address of their own. Only Linux provides one by default.
 */
export const SYNC_PROXIES: { readonly host: string; readonly offset: number } =
  process.platform === 'linux' ? { host: '127.0.0.2', offset: 61 } : { host: LOOPBACK, offset: 90 };

/**
 * The gateways' metrics ports, as offsets from the base port. Their MySQL ports (offsets 6 and 7)
 * are defined in `common/config/sections/gateway.ts`.
 */
const GATEWAY_METRICS_OFFSETS = [29, 39, 78];

function offsetAt(offsets: readonly number[], index: number): number {
  const offset = offsets[index];
  if (offset === undefined) throw new RangeError(`There is no port for process ${index}.`);
  return offset;
}

const SUPERVISOR_OFFSET = 70;

/** Derives a stack's base port from its supervisor's status port. */
export const baseOf = (statusPort: number): number => statusPort - SUPERVISOR_OFFSET;

/** The ports that are derived from the base port. The API's port is configured separately. */
export const portsFrom = (base: number) =>
  ({
    mysql: (index: number) => base + index,
    mysqlAdmin: (index: number) => base + 10 + index,
    redis: (index: number) => base + 20 + index,
    sentinel: (index: number) => base + 30 + index,
    web: (index: number) => base + offsetAt(WEB_OFFSETS, index),
    webMetrics: (index: number) => base + offsetAt(WEB_METRICS_OFFSETS, index),
    gatewayMetrics: (index: number) => base + offsetAt(GATEWAY_METRICS_OFFSETS, index),
    operator: base + 60,
    supervisor: base + SUPERVISOR_OFFSET,
    page: base + SUPERVISOR_OFFSET + 1,
    backup: base + SUPERVISOR_OFFSET + 2,
    follower: base + 76,
    readers: base + READER_PORT_OFFSET,
    relay: base + 79,
    nginxHealth: (index: number) => base + 80 + index,
    keepalived: (index: number) => base + 85 + index,
  }) as const;

/** Lists the stack's ports on {@link LOOPBACK}, each with the name of the process that listens on it. */
export function allPorts(
  base: number,
  counts?: Counts,
): readonly { readonly port: number; readonly name: string }[] {
  const ports = portsFrom(base);
  const of = (kind: keyof typeof COUNTS, port: (index: number) => number) =>
    numbered(kind, counts).map(({ name, index }) => ({ port: port(index), name }));
  return [
    ...of('mysql', ports.mysql),
    ...of('mysql', ports.mysqlAdmin),
    ...of('redis', ports.redis),
    ...of('sentinel', ports.sentinel),
    ...of('web', ports.web),
    ...of('web', ports.webMetrics),
    { port: ports.operator, name: 'operator' },
    { port: ports.supervisor, name: 'the supervisor' },
    { port: ports.page, name: 'the dashboard' },
    { port: ports.backup, name: 'backup' },
    { port: ports.follower, name: 'follower' },
    ...of('nginx', ports.nginxHealth),
  ];
}

/** The addresses of the MySQL members. */
export const membersFrom = (base: number): readonly MemberAddress[] =>
  numbered('mysql').map(({ name, index }) => {
    const { mysql, mysqlAdmin } = portsFrom(base);
    return { name, host: LOOPBACK, port: mysql(index), adminPort: mysqlAdmin(index) };
  });

/** The process name of a member's sync proxy: `sync-0` for `mysql-0`. */
export const syncProxyName = (member: string): string => member.replace('mysql', 'sync');

/** The status endpoint of the sync proxy of the member with this index. */
export const syncProxyAt = (base: number, index: number): Endpoint => ({
  host: SYNC_PROXIES.host,
  port: base + SYNC_PROXIES.offset + SYNC_PROXY_PORTS * index,
});

/** The names and status endpoints of the sync proxies, in the order of the members. */
export const syncProxiesFrom = (base: number): readonly (Endpoint & { readonly name: string })[] =>
  numbered('mysql').map(({ name, index }) => ({
    name: syncProxyName(name),
    ...syncProxyAt(base, index),
  }));

/** Lists all addresses on which the sync proxies listen, each with the name of its process. */
export const syncProxyPorts = (base: number): readonly (Endpoint & { readonly name: string })[] =>
  syncProxiesFrom(base).flatMap((proxy) =>
    span(proxy.port, proxy.port + SYNC_PROXY_PORTS - 1).map((port) => ({ ...proxy, port })),
  );

export interface LocalExporter extends Endpoint, NumberedProcess {}

/** The addresses of the members' exporters, which do not fit into the stack's range either. */
export const exportersFrom = (base: number, { monitoring }: Settings): readonly LocalExporter[] =>
  (monitoring.mysqlExporter ? numbered('mysql') : []).map(({ index }) => ({
    name: `exporter-${index}`,
    index,
    host: SYNC_PROXIES.host,
    port: base + 20 + index,
  }));

export interface LocalReader extends Endpoint {
  readonly name: string;
  readonly statusPort: number;
}

/** The readers' own addresses. Like the sync proxies, they do not fit into the stack's range. */
export const readersFrom = (base: number, count: number): readonly LocalReader[] =>
  Array.from({ length: count }, (_, index) => ({
    name: `reader-${index}`,
    host: SYNC_PROXIES.host,
    port: base + index,
    statusPort: base + 10 + index,
  }));

/** Lists all addresses on which the readers listen, each with the name of its process. */
export const readerPorts = (
  base: number,
  count: number,
): readonly (Endpoint & { readonly name: string })[] =>
  readersFrom(base, count).flatMap(({ name, host, port, statusPort }) => [
    { name, host, port },
    { name, host, port: statusPort },
    ...(port === base ? [{ name, host: LOOPBACK, port: portsFrom(base).readers }] : []),
  ]);

/** The paths in a data directory. */
export const pathsIn = (dataDir: string) =>
  ({
    description: join(dataDir, 'holdfast.json'),
    secrets: join(dataDir, 'secrets.json'),
    initializedMark: join(dataDir, 'initialised'),
    /** Which of two sites this is, and where the other one is. */
    site: join(dataDir, 'site.json'),
    /** The binary log archive, and full backups in progress. */
    backup: join(dataDir, 'backup'),
    /** Which MySQL each member runs, during and after `holdfast upgrade-mysql`. */
    mysqlUpgrade: join(dataDir, 'mysql-upgrade.json'),
    /** The current or last maintenance operation. */
    operation: join(dataDir, 'operation.json'),
    /** The credentials for the external MySQL server that is being migrated. */
    migration: join(dataDir, 'migration.json'),
    /** The process counts that `holdfast scale` has set, which override the settings. */
    scale: join(dataDir, 'scale.json'),
    /**
     * The file of Redis addresses that the API processes poll. With `isLinked`, the variant that
     * lists the fault-injection proxies instead.
     */
    redisAddresses: (isLinked: boolean) =>
      join(dataDir, `redis-addresses${isLinked ? '-linked' : ''}`),
    record: join(dataDir, 'supervisor.json'),
    /** The files of `holdfast events`, by the process that writes them. */
    history: {
      operator: join(dataDir, 'history-operator'),
      supervisor: join(dataDir, 'history-supervisor'),
    },
    logs: join(dataDir, 'logs'),
    log: (name: string) => join(dataDir, 'logs', `${name}.log`),
    process: (name: string) => join(dataDir, name),
  }) as const;
