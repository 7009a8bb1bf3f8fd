import { CLUSTER_USERS, type Activity, type SessionInfo, type Worker } from '../diagnose/sample.ts';
import { objectOf, tablesWrittenBy, waitsIn, type Wait } from '../diagnose/waits.ts';

/**
 * How long clients may hold up an applier, ms. With the polls, the wait stays under the two seconds
 * of lag at which the read port gives up a replica.
 */
const GRACE_MS = 1000;

/** A replica's busy applier workers, and all sessions and locks. */
export interface Applying extends Activity {
  readonly workers: readonly Pick<Worker, 'session' | 'seconds'>[];
}

/** A client session that holds up an applier. */
export interface Holder {
  readonly session: SessionInfo;
  /** What it has locked, such as `shop.orders`. */
  readonly objects: readonly string[];
}

/** How much of the grace a replica's clients have used, as of one poll. */
export interface Stall {
  readonly usedMs: number;
  readonly isBlocked: boolean;
  readonly at: number;
}

export const NO_STALL: Stall = { usedMs: 0, isBlocked: false, at: 0 };

/**
 * Accounts for a poll. All clients share the grace, and regain it only while the applier runs
 * freely. Otherwise, they could take turns to block it for any length of time.
 */
export function stallAfter(before: Stall, isBlocked: boolean, at: number): Stall {
  const elapsedMs = at - before.at;
  const usedMs = before.usedMs + (isBlocked ? (before.isBlocked ? elapsedMs : 0) : -elapsedMs);
  return { usedMs: Math.min(Math.max(usedMs, 0), GRACE_MS), isBlocked, at };
}

export const isOverdue = ({ usedMs }: Stall): boolean => usedMs >= GRACE_MS;

/**
 * Finds the client sessions for which the applier waits, directly or behind the cluster's own
 * sessions. Those are never included, because comparisons and clones take locks on purpose.
 */
export function holdersIn(applying: Applying): readonly Holder[] {
  const waits = waitsOf(applying);
  const sessions = new Map(applying.sessions.map((session) => [session.id, session]));
  const holders = new Map<number, Holder>();
  const blocked = new Set(applying.workers.map(({ session }) => session));
  // Iterating a Set also visits the elements that are added during the loop.
  for (const waiter of blocked) {
    for (const { holder, lock } of waits.get(waiter) ?? []) {
      const session = sessions.get(holder);
      if (session === undefined) continue;
      if (CLUSTER_USERS.includes(session.user)) blocked.add(holder);
      else if (!holders.has(holder)) {
        const objects = lock === undefined ? tablesWrittenBy(waiter, applying) : [objectOf(lock)];
        holders.set(holder, { session, objects });
      }
    }
  }
  const tables = new Set(holders.values().flatMap(({ objects }) => objects));
  const isForRows = blocked
    .values()
    .some((waiter) => waits.get(waiter)?.some((one) => !one.lock && holders.has(one.holder)));
  for (const { id, table } of isForRows ? rowLockersIn(applying, tables) : []) {
    const session = sessions.get(id);
    if (session !== undefined && !CLUSTER_USERS.includes(session.user))
      holders.getOrInsert(id, { session, objects: [table] });
  }
  return [...holders.values()];
}

/** The waits for granted locks, by waiter. A session that only queues for a lock is not at fault. */
function waitsOf(applying: Applying): ReadonlyMap<number, readonly Wait[]> {
  // The process list counts a worker's time from the start of the statement on the source.
  const ages = new Map(applying.workers.map((one) => [one.session, Math.floor(one.seconds)]));
  const sessions = applying.sessions.map((one) => ({
    ...one,
    seconds: ages.get(one.id) ?? one.seconds,
  }));
  const waits = waitsIn({ ...applying, sessions }).filter(({ lock }) => lock?.status !== 'PENDING');
  return Map.groupBy(waits, ({ waiter }) => waiter);
}

/**
 * The sessions that have row locks, and use one of the tables. InnoDB shows only the row that the
 * applier has reached, so finding them by their waits would take one poll for each.
 */
function rowLockersIn(
  { transactions, locks }: Applying,
  tables: ReadonlySet<string>,
): readonly { readonly id: number; readonly table: string }[] {
  const lockers = new Set(
    transactions.filter((one) => one.rowsLocked > 0).map((one) => one.session),
  );
  return locks
    .filter(({ session, scope }) => scope === 'TABLE' && lockers.has(session))
    .map((lock) => ({ id: lock.session, table: objectOf(lock) }))
    .filter(({ table }) => tables.has(table));
}
