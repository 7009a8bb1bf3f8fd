import { keyOf, type EventRecord, type ScheduledEvent } from './events.ts';

/**
 * The operator records whether a scheduled event is enabled only after the event has been unchanged
 * for this long. The operator detects changes by `LAST_ALTERED`, which has a resolution of one
 * second. Without the delay, another change within the same second would go unnoticed.
 */
const SETTLED_SECONDS = 2;

/**
 * The changes needed to make the primary's scheduled events agree with the operator's records of
 * which events are enabled.
 */
export interface Plan {
  /**
   * Scheduled events to enable or disable, because their status differs from the recorded status.
   */
  readonly restore: readonly { readonly event: ScheduledEvent; readonly enabled: boolean }[];
  /**
   * Scheduled events that this member received as a replica, and for which the operator has no
   * current record. The operator must search the binary logs to learn whether each event should be
   * enabled.
   */
  readonly lookUp: readonly ScheduledEvent[];
  readonly record: readonly EventRecord[];
  readonly forget: readonly EventRecord[];
}

/**
 * Compares the primary's scheduled events with the operator's records of which events are enabled.
 * Plans which events to enable or disable, and which records to update. Does no I/O.
 */
export function planFor(events: readonly ScheduledEvent[], records: readonly EventRecord[]): Plan {
  const recordOf = new Map(records.map((record) => [keyOf(record), record]));
  const recorded = (event: ScheduledEvent): boolean | undefined => {
    const record = recordOf.get(keyOf(event));
    return record?.alteredAt === event.alteredAt ? record.enabled : undefined;
  };
  const replicated = events.filter(({ status }) => status === 'REPLICA_SIDE_DISABLED');
  // Find one-time scheduled events that have already run on another member, so that they can be
  // disabled here. MySQL disables such an event after running it, but does not replicate that
  // change. The event is therefore still enabled on a member that was cloned before the event ran.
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
    // Delete the status records of scheduled events that no longer exist, but not if any event has
    // just changed. The change could be a rename, and the record under the old name is needed until
    // the new name has a record.
    forget: events.every(isSettled) ? records.filter((record) => !existing.has(keyOf(record))) : [],
  };
}
