import type { SiteView } from '../../operator/view.ts';
import type { TableRow } from '../../platform/status/process.ts';
import type { StatusView } from '../../platform/status/view.ts';
import type { Observed } from '../server/platforms/platform.ts';

export type Counts = Readonly<
  Record<'nginx' | 'web' | 'redis' | 'sentinel' | 'gateway', number> & { reader?: number }
>;

export const MYSQL_ONLY: Counts = { nginx: 0, web: 0, redis: 0, sentinel: 0, gateway: 0 };

const ROLES: Readonly<Record<string, readonly [first: string, other: string]>> = {
  mysql: ['primary', 'replica'],
  redis: ['master', 'replica'],
};

/** How a synthetic status differs from a healthy one. */
export interface Changes {
  readonly rows?: Readonly<Record<string, Partial<TableRow>>>;
  readonly frozen?: readonly string[];
  readonly reason?: string;
  readonly site?: SiteView;
  readonly status?: Partial<StatusView>;
}

/** A synthetic poll of an installation with these numbers of processes. */
export function observed(counts: Counts, changes: Changes = {}): Observed {
  const { rows, frozen = [], reason = 'mysql-0 is the primary' } = changes;
  const processes = Object.entries({ ...counts, mysql: 3, operator: 1 }).flatMap(([kind, count]) =>
    Array.from({ length: count }, (_, index): TableRow => {
      const name = kind === 'operator' ? kind : `${kind}-${index}`;
      const role = ROLES[kind]?.[Math.min(index, 1)] ?? null;
      const lagSeconds = kind === 'mysql' && index > 0 ? 0.1 : null;
      const row = { name, kind: kind as TableRow['kind'], role, lagSeconds, restarts: 0 };
      return { ...row, state: 'running', health: 'ok', ...rows?.[name] };
    }),
  );
  const operator = {
    acting: true,
    paused: false,
    epoch: 1,
    primary: 'mysql-0',
    situation: 'healthy',
    decision: { situation: 'healthy', reason },
    expectedFailoverSeconds: 0.3,
    ...(changes.site && { site: changes.site }),
    members: processes.flatMap(({ kind, name, role }) =>
      kind === 'mysql' ? [{ name, role: role ?? '' }] : [],
    ),
    events: [],
  };
  return {
    status: {
      startedAt: '2026-01-01T00:00:00Z',
      processes,
      operator,
      events: [],
      ...changes.status,
    },
    cards: processes
      .filter(({ kind }) => kind !== 'reader')
      .map(({ name, kind }) => ({
        name,
        row: name,
        fault: frozen.includes(name) ? 'frozen' : undefined,
        clients: kind === 'nginx' ? 48 : undefined,
      })),
  };
}

/** The summaries of shards. @param broken the shard that has no primary */
export const shardsOf = (count: number, broken = -1): NonNullable<StatusView['shards']> =>
  Array.from({ length: count }, (_, shard) => ({
    shard,
    joined: true,
    paused: false,
    situation: shard === broken ? 'no-primary' : 'healthy',
    primary: shard === broken ? null : 'mysql-0',
    members: observed(MYSQL_ONLY).status.operator?.members ?? [],
    problems: [],
  }));
