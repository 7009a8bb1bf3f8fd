import type { ReaderView } from '../../../common/config/reader-api.ts';
import type { VirtualIpSettings } from '../../../common/config/sections/virtual-ip.ts';
import { LOOPBACK } from '../../../common/names.ts';
import type { VirtualIpView } from '../../../common/servers/keepalived/status.ts';
import { ask, fetchJson, fetchJsonFrom } from '../../../common/system/http.ts';
import type { BackupView } from '../../../data/backup/status.ts';
import type { MemberView, OperatorView, EventView } from '../../../operator/view.ts';
import { lastFailoverIn, withEarlierEvents } from '../../status/history.ts';
import type { ProcessStatus, ProcessView } from '../../status/process.ts';
import { readerFields, type ReaderFields } from '../../status/readers.ts';
import { throttlingIn } from '../../status/throttling.ts';
import type { StackStatus } from '../../status/view.ts';
import { storedHistory } from '../history/read.ts';
import { askRedis, type RedisRequest } from '../redis/client.ts';
import type { SupervisorEvent } from '../supervisor/supervisor.ts';
import { observeVirtualIp } from '../virtual-ip/status.ts';
import { pathsIn, SYNC_PROXIES } from './layout.ts';

type Learned = 'processes' | 'operator' | 'backup' | 'virtualIp' | 'events';

/** The part of {@link StackStatus} that the supervisor itself knows. */
export interface KnownStatus extends Omit<StackStatus, Learned> {
  readonly processes: readonly ProcessStatus[];
  readonly events: readonly SupervisorEvent[];
}

const EVENTS_SHOWN = 100;
const STATUS_TIMEOUT_MS = 1000;
/**
 * The timeout for reading a gateway's metrics. It is short, so that a frozen gateway barely delays
 * `holdfast status`.
 */
const GATEWAY_TIMEOUT_MS = 300;

/**
 * Builds the status of the whole stack. Starts from what the supervisor knows (`known`), and
 * queries the running processes for the rest.
 * @param redisPassword used to query the roles of the Redis servers
 */
export async function wholeStatus(
  known: KnownStatus,
  redisPassword: string,
  virtualIpSettings?: VirtualIpSettings,
): Promise<StackStatus> {
  const running = known.processes.filter(({ pid }) => pid !== null);
  const [operator, backup, vrrp, throttling, readers, redisRoles] = await Promise.all([
    statusOf<OperatorView>(running.find(({ kind }) => kind === 'operator')),
    statusOf<BackupView>(running.find(({ kind }) => kind === 'backup')),
    observeVirtualIp(virtualIpSettings, known.processes),
    Promise.all(running.filter(({ kind }) => kind === 'gateway').map(metricsOf)).then(throttlingIn),
    Promise.all(running.filter(({ kind }) => kind === 'reader').map(readerOf)),
    Promise.all(
      running
        .filter(({ kind }) => kind === 'redis')
        .map(
          async ({ name, port }) =>
            [name, await redisRole(port, { password: redisPassword })] as const,
        ),
    ),
  ]);
  const roles = new Map(redisRoles);
  const processes = known.processes.map((process): ProcessView => {
    const isRunning = process.pid !== null;
    const member = operator?.members.find(({ name }) => name === process.name);
    const role = isRunning
      ? roleOf(process, { operator, member, redis: roles, virtualIp: vrrp?.view })
      : null;
    const row = { ...process, role, lagSeconds: isRunning ? lagOf(member) : null };
    return { ...row, ...new Map(readers).get(process.name) };
  });
  const hasBackups = processes.some(({ kind }) => kind === 'backup');
  const { entries } = await storedHistory(pathsIn(known.dataDir).history.operator).catch(() => ({
    entries: [],
  }));
  const events = mergedEvents(known, [
    ...withEarlierEvents(
      operator?.events ?? [],
      entries.filter(({ at }) => at >= known.startedAt),
    ),
    ...(backup?.events ?? []),
    ...(vrrp?.events ?? []),
  ]);
  return {
    ...known,
    processes,
    operator,
    ...(hasBackups ? { backup } : {}),
    ...(vrrp && { virtualIp: vrrp.view }),
    ...(throttling.length > 0 && { throttling }),
    ...lastFailoverIn(entries),
    events,
  };
}

const metricsOf = ({ port }: ProcessStatus): Promise<string> =>
  ask(port, { method: 'GET', path: '/metrics' }, AbortSignal.timeout(GATEWAY_TIMEOUT_MS)).then(
    ({ body }) => body,
    () => '',
  );

async function readerOf({ name, port }: ProcessStatus): Promise<readonly [string, ReaderFields]> {
  const status = fetchJsonFrom({ host: SYNC_PROXIES.host, port }, '/status', STATUS_TIMEOUT_MS);
  return [name, readerFields((await status.catch(() => undefined)) as ReaderView | undefined)];
}

async function statusOf<T>(process: ProcessStatus | undefined): Promise<T | null> {
  if (process === undefined) return null;
  const status = await fetchJson(process.port, '/status', STATUS_TIMEOUT_MS).catch(() => null);
  return status as T | null;
}

/**
 * Queries the replication role of a Redis server.
 * @param request the connection options, including `via`; see {@link RedisRequest}
 * @returns null if the server does not respond in time
 */
export async function redisRole(
  port: number,
  request: Omit<RedisRequest, 'commands'>,
): Promise<string | null> {
  const reply = askRedis({ host: LOOPBACK, port }, { ...request, commands: ['ROLE'] });
  const [role] = (await reply.catch(() => [null])) as readonly (string | null)[];
  return role === 'slave' ? 'replica' : (role ?? null);
}

interface Roles {
  readonly operator: OperatorView | null;
  readonly member: MemberView | undefined;
  readonly redis: ReadonlyMap<string, string | null>;
  readonly virtualIp: VirtualIpView | undefined;
}

function roleOf(
  { name, kind }: ProcessStatus,
  { operator, member, redis, virtualIp }: Roles,
): string | null {
  switch (kind) {
    case 'mysql':
      return member?.role ?? null;
    case 'redis':
      return redis.get(name) ?? null;
    case 'sentinel':
      return 'watches';
    case 'backup':
      return 'archives';
    case 'follower':
      return 'migration';
    case 'web':
      return 'serves';
    case 'sync':
      return 'syncs';
    case 'exporter':
      return 'metrics';
    case 'gateway':
      return 'proxy';
    case 'reader':
      return 'reader';
    case 'nginx':
      return 'edge';
    case 'keepalived':
      return (
        virtualIp?.nodes.find((node) => node.name === name.replace(kind, 'nginx'))?.state ?? null
      );
    case 'relay':
      return 'entry';
    case 'operator':
      if (operator === null) return null;
      return operator.paused ? 'paused' : operator.acting ? 'acts' : 'standby';
    default:
      return kind satisfies never;
  }
}

const lagOf = (member: MemberView | undefined): number | null =>
  member === undefined || ['primary', 'unreachable'].includes(member.role)
    ? null
    : (member.lagSeconds ?? null);

function mergedEvents({ events }: KnownStatus, others: readonly EventView[]): readonly EventView[] {
  const own = events.map(({ at, name, text, ...more }): EventView => ({
    ...more,
    at: new Date(at).toISOString(),
    text: `${name} ${text}`,
  }));
  const all = [...own, ...others].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  return all.slice(-EVENTS_SHOWN);
}
