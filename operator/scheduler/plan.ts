import { keyOf, type EventRecord, type ScheduledEvent } from './events.ts';

/**
 * An event's status is recorded only once it has been unchanged for this long. `LAST_ALTERED` has
 * whole seconds, so an earlier record would still look valid after another change in the same
 * second.
 */
const SETTLED_SECONDS = 2;

/** The changes that bring the primary's scheduled events and their records into agreement. */
export interface Plan {
  /** Events whose status differs from a valid record. */
  readonly restore: readonly { readonly event: ScheduledEvent; readonly enabled: boolean }[];
  /** Replicated events that changed after their last record. */
  readonly lookUp: readonly ScheduledEvent[];
  readonly record: readonly EventRecord[];
  readonly forget: readonly EventRecord[];
}

/** Compares the primary's events with the records. Pure. */
export function planFor(events: readonly ScheduledEvent[], records: readonly EventRecord[]): Plan {
  const recordOf = new Map(records.map((record) => [keyOf(record), record]));
  const recorded = (event: ScheduledEvent): boolean | undefined => {
    const record = recordOf.get(keyOf(event));
    return record?.alteredAt === event.alteredAt ? record.enabled : undefined;
  };
  const replicated = events.filter(({ status }) => status === 'REPLICA_SIDE_DISABLED');
  // A one-time event disables itself outside of the binlog. An older clone would run it again.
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
    // The record of a renamed event is needed until the new name has one.
    forget: events.every(isSettled) ? records.filter((record) => !existing.has(keyOf(record))) : [],
  };
}
