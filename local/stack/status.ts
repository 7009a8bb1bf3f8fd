import type { BackupView } from '../../backup/status.ts';
import { fetchJson } from '../../common/http.ts';
import { LOOPBACK } from '../../common/names.ts';
import type { VirtualIpSettings } from '../../config/sections/virtual-ip.ts';
import type { KeylessTable } from '../../operator/decide/keyless.ts';
import type { Applying } from '../../operator/diagnose/applying.ts';
import type { MemberDiagnosis } from '../../operator/diagnose/diagnosis.ts';
import type { EventDetails } from '../../operator/journal.ts';
import type { VirtualIpView } from '../../servers/keepalived/status.ts';
import type { GatewayAddress } from '../gateway.ts';
import { askRedis, type Question } from '../redis/ask.ts';
import type { ShardView } from '../shards/status.ts';
import type { ProcessStatus, SupervisorEvent } from '../supervisor/supervisor.ts';
import { observeVirtualIp } from '../virtual-ip/status.ts';

/** A MySQL member in the operator's status. Most fields are missing while the operator starts. */
export interface MemberView {
  readonly name: string;
  readonly role: string;
  /** The age of the oldest transaction of the primary that it has not applied. */
  readonly lagSeconds?: number | null;
  /** Since it last received a transaction or a heartbeat; null: it is the primary, or never did. */
  readonly heardSeconds?: number | null;
  /** Transactions that it has received and not applied. */
  readonly unappliedCount?: number | null;
  /** A transaction that it has been applying for a second or more. */
  readonly applying?: Applying | null;
  /** What blocks writes on the primary, or the applier on a replica. */
  readonly blockers?: MemberDiagnosis['blockers'];
  /** It was found to have errant transactions, and has not been repaired yet. */
  readonly markedErrant?: boolean;
  /** Milliseconds since it last answered the operator. */
  readonly lastContactMs?: number;
  /** The epoch in its data, and the highest that it has promised to follow. */
  readonly epoch?: number;
  readonly promised?: number;
  /** Whether its acknowledgements count. */
  readonly counts?: boolean;
  readonly serverUuid?: string | null;
  /** Of its mysqld when it last answered, such as `9.7.4`. */
  readonly version?: string | null;
  /** GTID sets; null: not known. */
  readonly executed?: string | null;
  /** What the primary has and this member has not. */
  readonly missing?: string | null;
  readonly missingCount?: number | null;
  /** What this member has and the primary has not. */
  readonly errant?: string;
  /** Observations, each a few words. */
  readonly evidence?: readonly string[];
  /** What the operator does there now. */
  readonly work?: string | null;
  /** Why the operator leaves it alone for now. */
  readonly problem?: string | null;
}

/** The part of the operator's status that is used here. All of it is passed on. */
export interface OperatorView {
  readonly acting: boolean;
  readonly paused: boolean;
  readonly epoch: number | null;
  readonly primary: string | null;
  readonly situation?: string;
  readonly decision?: DecisionView | null;
  readonly members: readonly MemberView[];
  /** The largest tables without a primary key. Operators up to 0.3.0 send none. */
  readonly keylessTables?: readonly KeylessTable[];
  readonly events: readonly EventView[];
}

/** The operator's last decision. */
export interface DecisionView {
  readonly kind?: string;
  readonly situation?: string;
  readonly reason?: string;
  /** What a person can do about it. */
  readonly remedy?: string;
  /** ISO 8601. */
  readonly at?: string;
}

/** A process with its role. */
export interface ProcessView extends ProcessStatus {
  /** What it does for the stack now, such as `primary`; null: not known. */
  readonly role: string | null;
  /** A replica's replication lag; null for all others, and when it is not known. */
  readonly lagSeconds: number | null;
}

/** An event of the supervisor, the operator or the backup process. */
export interface EventView extends EventDetails {
  /** ISO 8601. */
  readonly at: string;
  /** Stable across releases, unlike the text. Processes older than 0.3.0 send none. */
  readonly code?: string;
  readonly text: string;
  /** The MySQL member that it is about. */
  readonly member?: string;
}

/** `GET /status` of the supervisor. */
export interface StackStatus {
  /** The service's address, without a path; empty with `databaseOnly`. */
  readonly url: string;
  /** Undefined when the stack runs the API. */
  readonly databaseOnly?: true;
  /** Undefined without a gateway. */
  readonly gateway?: GatewayAddress;
  readonly dataDir: string;
  readonly basePort: number;
  readonly pid: number;
  /** ISO 8601. */
  readonly startedAt: string;
  /** Seconds from the start to the first write that succeeded; null until then. */
  readonly readySeconds: number | null;
  readonly stopping: boolean;
  readonly processes: readonly ProcessView[];
  /** Null while the operator does not answer. */
  readonly operator: OperatorView | null;
  /** Null while the process does not answer; undefined without backups. */
  readonly backup?: BackupView | null;
  /** Undefined without a virtual IP. */
  readonly virtualIp?: VirtualIpView;
  /** All shards, from shard 0, which the other fields describe. Undefined with one shard. */
  readonly shards?: readonly ShardView[];
  /** The last events of all, oldest first. */
  readonly events: readonly EventView[];
}

type Learned = 'processes' | 'operator' | 'backup' | 'virtualIp' | 'events';

/** The part of {@link StackStatus} that the supervisor itself knows. */
export interface KnownStatus extends Omit<StackStatus, Learned> {
  readonly processes: readonly ProcessStatus[];
  readonly events: readonly SupervisorEvent[];
}

const EVENTS_SHOWN = 100;
const STATUS_TIMEOUT_MS = 1000;

/**
 * Adds what the other processes say to what the supervisor knows.
 * @param redisPassword the servers are asked with it
 */
export async function wholeStatus(
  known: KnownStatus,
  redisPassword: string,
  virtualIpSettings?: VirtualIpSettings,
): Promise<StackStatus> {
  const running = known.processes.filter(({ pid }) => pid !== null);
  const [operator, backup, vrrp, redisRoles] = await Promise.all([
    statusOf<OperatorView>(running.find(({ kind }) => kind === 'operator')),
    statusOf<BackupView>(running.find(({ kind }) => kind === 'backup')),
    observeVirtualIp(virtualIpSettings, known.processes),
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
    return { ...process, role, lagSeconds: isRunning ? lagOf(member) : null };
  });
  const hasBackups = processes.some(({ kind }) => kind === 'backup');
  const events = mergedEvents(known, [
    ...(operator?.events ?? []),
    ...(backup?.events ?? []),
    ...(vrrp?.events ?? []),
  ]);
  return {
    ...known,
    processes,
    operator,
    ...(hasBackups ? { backup } : {}),
    ...(vrrp && { virtualIp: vrrp.view }),
    events,
  };
}

async function statusOf<T>(process: ProcessStatus | undefined): Promise<T | null> {
  if (process === undefined) return null;
  const status = await fetchJson(process.port, '/status', STATUS_TIMEOUT_MS).catch(() => null);
  return status as T | null;
}

/**
 * @param question.via as in {@link Question}
 * @returns null when the server does not answer in time
 */
export async function redisRole(
  port: number,
  question: Omit<Question, 'commands'>,
): Promise<string | null> {
  const asked = askRedis({ host: LOOPBACK, port }, { ...question, commands: ['ROLE'] });
  const [role] = (await asked.catch(() => [null])) as readonly (string | null)[];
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
    case 'web':
      return 'serves';
    case 'gateway':
      return 'proxy';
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
