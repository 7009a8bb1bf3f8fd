import type { Handler, ModelMember, Mysqld } from '../model.ts';

/* Models writers that stop before their commits, and what mysqld reveals about the cause. */

/**
 * - `read`: a page read hangs, which the Performance Schema shows.
 * - `flush`: a background write hangs, which only InnoDB's counters show.
 * - `truncate`: a TRUNCATE hangs while it renames a file, which only its state shows.
 * - `lock`: a client has locked the table, and the disk works.
 */
type Cause = 'read' | 'flush' | 'truncate' | 'lock';

interface Writer {
  readonly mysqld: Mysqld;
  readonly since: number;
  readonly resume: () => void;
}

const SLOW_MS = 2000;
const tables = new WeakMap<ModelMember, { readonly cause: Cause; readonly writers: Writer[] }>();

/** When a member's whole disk last began to hang. */
export const diskHungAt = new WeakMap<ModelMember, number>();

/** Blocks the clients' table. @returns a function that ends the fault */
export function hangTable(member: ModelMember, cause: Cause): () => void {
  const writers: Writer[] = [];
  tables.set(member, { cause, writers });
  return () => {
    tables.delete(member);
    for (const { mysqld, resume } of writers)
      member.system.timeline.after(0, resume, mysqld.process);
  };
}

/** Delays a statement while the table is blocked. If its session ends meanwhile, it rolls back. */
export const afterTable =
  (handler: Handler): Handler =>
  (mysqld, session, statement) => {
    const table = tables.get(mysqld.member);
    if (table === undefined) return handler(mysqld, session, statement);
    const resume = (): void => {
      if (mysqld.sessions.has(session.id)) handler(mysqld, session, statement);
    };
    table.writers.push({ mysqld, since: mysqld.system.timeline.now, resume });
  };

const waitsMs = (mysqld: Mysqld): readonly number[] =>
  (tables.get(mysqld.member)?.writers ?? [])
    .filter((writer) => writer.mysqld === mysqld)
    .map(({ since }) => mysqld.system.timeline.now - since);

const causeOn = ({ member }: Mysqld): Cause | undefined => tables.get(member)?.cause;

export const blockedSessions = (mysqld: Mysqld): number =>
  waitsMs(mysqld).filter((ms) => ms >= SLOW_MS).length;

export function fileWaitMs(mysqld: Mysqld): number | null {
  const { member, system } = mysqld;
  if (member.diskHangs) return system.timeline.now - (diskHungAt.get(member) ?? 0);
  return causeOn(mysqld) === 'read' ? (waitsMs(mysqld)[0] ?? null) : null;
}

const WRITER = { isSlow: 1, state: 'update', statement: 'INSERT', fileWaitMs: null };
const TRUNCATE = { ...WRITER, state: 'checking permissions', statement: 'TRUNCATE' };

export const listWaits: Handler = (mysqld, _, { done }) =>
  done({
    rows: [
      { isSlow: 0, fileWaitMs: fileWaitMs(mysqld) },
      ...Array.from({ length: blockedSessions(mysqld) }, () => WRITER),
      ...(causeOn(mysqld) === 'truncate' ? [TRUNCATE] : []),
    ],
  });

export const pageCounters: Handler = (mysqld, _, { done }) =>
  done({
    rows: [{ counter: 'Innodb_data_pending_writes', value: Number(causeOn(mysqld) === 'flush') }],
  });
