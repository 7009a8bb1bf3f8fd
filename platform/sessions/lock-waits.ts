import { USERS } from '../../common/names.ts';
import { NAMED_LOCKS, type Activity } from '../../operator/diagnose/sample.ts';
import { objectOf, tablesWrittenBy, waitsIn, type Wait } from '../../operator/diagnose/waits.ts';
import type { LockWait } from './view.ts';

const OWN_USERS: ReadonlySet<unknown> = new Set(Object.values(USERS));

const kindOf = ({ lock }: Wait): LockWait['lock'] => {
  if (lock === undefined) return 'row';
  return NAMED_LOCKS.includes(lock.scope) ? 'named' : 'metadata';
};

/** Finds the lock for which each of a member's threads waits. */
export function lockWaitsIn(activity: Activity): ReadonlyMap<number, LockWait> {
  const users = new Map(activity.sessions.map(({ id, user }) => [id, user]));
  const locksOf = Map.groupBy(activity.locks, ({ session }) => session);
  const tablesOf = (thread: number): readonly string[] =>
    tablesWrittenBy(thread, { ...activity, locks: locksOf.get(thread) ?? [] });

  // holdfast's processes signal each other with named locks, and applier workers take turns.
  const isRoutine = (wait: Wait): boolean =>
    kindOf(wait) === 'named'
      ? OWN_USERS.has(users.get(wait.waiter))
      : [wait.waiter, wait.holder].every((thread) => users.get(thread) === 'system user');

  function objectIn({ waiter, holder, lock }: Wait): string | null {
    if (lock !== undefined) return objectOf(lock);
    // Only `data_locks` has the table of a row lock, and reading that can stall InnoDB. So name the
    // tables that both sessions have opened for writing.
    const [wanted, held] = [tablesOf(waiter), tablesOf(holder)];
    return wanted.filter((table) => held.length === 0 || held.includes(table)).join(', ') || null;
  }

  const waits = waitsIn(activity).filter((wait) => !isRoutine(wait));
  const result = new Map<number, LockWait>();
  for (const [waiter, own] of Map.groupBy(waits, (wait) => wait.waiter)) {
    const [first] = own;
    const holders = [...new Set(own.map(({ holder }) => holder))];
    if (first) result.set(waiter, { lock: kindOf(first), object: objectIn(first), holders });
  }
  return result;
}

/** @returns a function that finds the threads that wait for a thread, directly or through others */
export function queuesOf(
  waits: Iterable<readonly [waiter: number, wait: LockWait]>,
): (holder: number) => ReadonlySet<number> {
  const edges = [...waits].flatMap(([waiter, { holders }]) =>
    holders.map((holder) => ({ waiter, holder })),
  );
  const behind = Map.groupBy(edges, ({ holder }) => holder);
  return (holder) => {
    const queue = new Set([holder]);
    for (const thread of queue)
      for (const { waiter } of behind.get(thread) ?? []) queue.add(waiter);
    queue.delete(holder);
    return queue;
  };
}
