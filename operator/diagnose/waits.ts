import type { Activity, MetadataLock } from './sample.ts';
import { printable } from './text.ts';

/** One session waits for another. */
export interface Wait {
  readonly waiter: number;
  /** The holder's connection ID; 0 if it has no session, like a prepared XA transaction. */
  readonly holder: number;
  /** The holder's metadata lock; undefined for a row lock. */
  readonly lock: MetadataLock | undefined;
}

const WRITES = ['SHARED_WRITE', 'SHARED_WRITE_LOW_PRIO'];
const UPGRADABLE = ['SHARED_UPGRADABLE', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE'];
/** The locks of LOCK TABLES … READ and of HANDLER, which keep a table open between statements. */
const KEPT_OPEN = ['SHARED_READ_ONLY', 'SHARED'];

/** Pairs of metadata lock types that exclude each other. `EXCLUSIVE` excludes all. */
const EXCLUDES: Readonly<Record<string, readonly string[]>> = {
  INTENTION_EXCLUSIVE: ['SHARED'],
  SHARED_UPGRADABLE: UPGRADABLE,
  SHARED_READ_ONLY: WRITES,
  SHARED_NO_WRITE: [...WRITES, ...UPGRADABLE],
  SHARED_NO_READ_WRITE: [...WRITES, ...UPGRADABLE, 'SHARED_READ', 'SHARED_READ_ONLY'],
};

const excludes = (a: MetadataLock, b: MetadataLock): boolean =>
  a.type === 'EXCLUSIVE' || EXCLUDES[a.type]?.includes(b.type) === true;

const areRivals = (a: MetadataLock, b: MetadataLock): boolean =>
  a.session !== b.session && a.scope === b.scope && a.schema === b.schema && a.name === b.name;

/** MySQL lists every request as `PENDING` for an instant, even one that it grants at once. */
const isWaiting = ({ session }: MetadataLock, { sessions }: Activity): boolean =>
  sessions.some(
    ({ id, state }) => id === session && /^(Waiting for .*|User) lock$/.test(state ?? ''),
  );

/** Builds the wait-for graph of the sessions. A session may wait for several others. */
export const waitsIn = (activity: Activity): readonly Wait[] => [
  ...metadataLockWaits(activity),
  ...flushWaits(activity),
  ...rowLockWaits(activity),
];

/**
 * Finds the sessions that block each pending metadata lock request. These are the holders of
 * conflicting locks or, if there are none, the sessions with conflicting pending requests.
 */
function metadataLockWaits(activity: Activity): readonly Wait[] {
  const { locks } = activity;
  return locks
    .filter(({ status }) => status === 'PENDING')
    .flatMap((wanted) => {
      const conflicts = locks.filter(
        (other) => areRivals(wanted, other) && (excludes(wanted, other) || excludes(other, wanted)),
      );
      if (conflicts.length === 0)
        return isWaiting(wanted, activity)
          ? { waiter: wanted.session, holder: 0, lock: wanted }
          : [];
      const granted = conflicts.filter(({ status }) => status === 'GRANTED');
      return (granted.length > 0 ? granted : conflicts).map((lock) => ({
        waiter: wanted.session,
        holder: holderOf(lock, activity),
        lock,
      }));
    });
}

/**
 * Returns the ID of the session that holds a lock, or 0 if a prepared XA transaction holds the
 * lock. MySQL attributes such a lock to the session that ran XA PREPARE, but killing that session
 * would not release the lock.
 */
function holderOf({ session, type }: MetadataLock, { sessions, transactions }: Activity): number {
  const isDetached =
    WRITES.includes(type) &&
    transactions.some((one) => one.session === 0) &&
    transactions.every((one) => one.session !== session) &&
    sessions.some(({ id, command }) => id === session && command === 'Sleep');
  return isDetached ? 0 : session;
}

/**
 * Finds the sessions in "Waiting for table flush", and the sessions that block them. MySQL
 * does not list these waits as lock waits, and they continue even after the FLUSH TABLES statement
 * is killed.
 */
function flushWaits({ sessions, locks }: Activity): readonly Wait[] {
  const waiting = sessions.filter(({ state }) => state === 'Waiting for table flush');
  const tables = locks.filter(({ scope, status }) => scope === 'TABLE' && status === 'GRANTED');
  return waiting.flatMap((waiter) => {
    const older = new Set(
      sessions
        .filter(
          (other) =>
            other.sql !== null && !waiting.includes(other) && other.seconds >= waiter.seconds,
        )
        .map(({ id }) => id),
    );
    const own = tables.filter(({ session }) => session === waiter.id);
    const open = tables.filter(
      ({ session, type }) =>
        session !== waiter.id && (older.has(session) || KEPT_OPEN.includes(type)),
    );
    // A waiter without table locks is the FLUSH statement itself.
    const inTheWay =
      own.length === 0
        ? flushedBy(waiter.sql ?? '', open)
        : open.filter((lock) => own.some((one) => areRivals(one, lock)));
    return inTheWay.map((lock) => ({ waiter: waiter.id, holder: lock.session, lock }));
  });
}

/** The locks on the tables that a FLUSH names. If it names none of them, it waits for all. */
function flushedBy(sql: string, locks: readonly MetadataLock[]): readonly MetadataLock[] {
  const words = new Set(sql.split(/[\s,.`]+/));
  const named = locks.filter(({ name }) => name !== null && words.has(name));
  return named.length > 0 ? named : locks;
}

function rowLockWaits({ rowLockWaits: waits, transactions }: Activity): readonly Wait[] {
  const sessionOf = new Map(transactions.map(({ id, session }) => [id, session]));
  return waits.flatMap((wait) => {
    const waiter = sessionOf.get(wait.waiter);
    const holder = sessionOf.get(wait.holder);
    return waiter === undefined || holder === undefined ? [] : { waiter, holder, lock: undefined };
  });
}

/** All sessions that wait for `holder`, directly or transitively. */
export function queueBehind(holder: number, waits: readonly Wait[]): ReadonlySet<number> {
  const queue = new Set([holder]);
  // A breadth-first search: iterating a Set also visits the elements that are added during the
  // loop.
  for (const session of queue) {
    for (const wait of waits) if (wait.holder === session) queue.add(wait.waiter);
  }
  queue.delete(holder);
  return queue;
}

/** The name of the locked object, such as `shop.orders`. */
export const objectOf = ({ scope, schema, name }: MetadataLock): string =>
  printable([schema, name].filter((part) => part !== null).join('.') || scope.toLowerCase());

/** The tables that a session has opened for writing or for DDL. */
export const tablesWrittenBy = (session: number, { locks }: Activity): readonly string[] =>
  [
    ...new Set(
      locks
        .filter(
          (lock) =>
            lock.session === session &&
            lock.scope === 'TABLE' &&
            lock.type !== 'SHARED_READ' &&
            lock.name?.startsWith('#sql') === false,
        )
        .map(objectOf),
    ),
  ].toSorted();
