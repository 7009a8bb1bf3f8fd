import { keyOf, type EventRecord, type ScheduledEvent } from './events.ts';

/**
 * An event's status is recorded only once it has been unchanged for this long. `LAST_ALTERED` has
 * whole seconds, so an earlier record would still look valid after another change in the same
 * second.
 */
const SETTLED_SECONDS = 2;

/**
 * The changes that bring the primary's scheduled events and their recorded enabled status into
 * agreement.
 */
export interface Plan {
  /** Events to enable or disable, because their status differs from the recorded one. */
  readonly restore: readonly { readonly event: ScheduledEvent; readonly enabled: boolean }[];
  /**
   * Replicated events without an up-to-date record, whose status must be looked up in the binary
   * logs.
   */
  readonly lookUp: readonly ScheduledEvent[];
  readonly record: readonly EventRecord[];
  readonly forget: readonly EventRecord[];
}

/**
 * Compares the primary's scheduled events with their recorded status, and plans the changes to
 * both. Pure.
 */
export function planFor(events: readonly ScheduledEvent[], records: readonly EventRecord[]): Plan {
  const recordOf = new Map(records.map((record) => [keyOf(record), record]));
  const recorded = (event: ScheduledEvent): boolean | undefined => {
    const record = recordOf.get(keyOf(event));
    return record?.alteredAt === event.alteredAt ? record.enabled : undefined;
  };
  const replicated = events.filter(({ status }) => status === 'REPLICA_SIDE_DISABLED');
  // Find one-time events that have already run elsewhere. Such an event disables itself without a
  // binlog entry, so a member that was cloned earlier would run it again.
  const finished = events.filter(
    (event) => event.status === 'ENABLED' && recorded(event) === false,
  );
  const own = events.filter((event) => !replicated.includes(event) && !finished.includes(event));
  const isSettled = ({ age }: ScheduledEvent): boolean => age >= SETTLED_SECONDS;
  const existing = new Set(events.map(keyOf));
  return {
    restore: [...finished, ...replicated].flatMap((event) => {
      const enabled = recorded(event);
      return enabled === undefined ? [] : { event, enabled };
    }),
    lookUp: replicated.filter((event) => recorded(event) === undefined),
    record: own
      .filter(isSettled)
      .filter((event) => recorded(event) !== (event.status === 'ENABLED'))
      .map(({ schema, name, alteredAt, status }) => ({
        schema,
        name,
        alteredAt,
        enabled: status === 'ENABLED',
      })),
    // Delete obsolete records only when no event has just changed: a renamed event needs its old
    // record until the new name has one.
    forget: events.every(isSettled) ? records.filter((record) => !existing.has(keyOf(record))) : [],
  };
}
