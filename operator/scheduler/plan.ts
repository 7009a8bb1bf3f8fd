import { keyOf, type EventRecord, type ScheduledEvent } from './events.ts';

/**
 * The operator records whether a scheduled event is enabled only after the event has been unchanged
 * for this long. The operator detects changes by `LAST_ALTERED`, which has a resolution of one
 * second. Without the delay, another change within the same second would go unnoticed.
 */
const SETTLED_SECONDS = 2;

/** The status that a scheduled event had on the previous primary. */
export interface Restoration {
  readonly event: ScheduledEvent;
  readonly enabled: boolean;
}

/**
 * The changes needed to make the primary's scheduled events agree with the operator's records of
 * which events are enabled.
 */
export interface Plan {
  /**
   * Scheduled events to enable or disable, because their status on this member is unreliable.
   */
  readonly restore: readonly Restoration[];
  /**
   * Scheduled events that this member received as a replica, and for which the operator has no
   * current record. The operator must search the binary logs to learn whether each event should be
   * enabled.
   */
  readonly lookUp: readonly ScheduledEvent[];
  readonly record: readonly EventRecord[];
  readonly forget: readonly EventRecord[];
}

/** What the primary's scheduler is doing. */
export interface Activity {
  readonly isRunning: boolean;
  /** The one-time events whose run may be in progress. */
  readonly inProgress: readonly ScheduledEvent[];
}

/**
 * Compares the primary's scheduled events with the operator's records of which events are enabled.
 * Plans which events to enable or disable, and which records to update. Does no I/O.
 */
export function planFor(
  events: readonly ScheduledEvent[],
  records: readonly EventRecord[],
  { isRunning, inProgress }: Activity,
): Plan {
  const recordOf = new Map(records.map((record) => [keyOf(record), record]));
  const recorded = (event: ScheduledEvent): boolean | undefined => {
    const record = recordOf.get(keyOf(event));
    return record?.alteredAt === event.alteredAt ? record.enabled : undefined;
  };
  // A run in progress is not recorded as finished, so that the next primary can repeat it if it has
  // committed nothing.
  const idle = events.filter((event) => !inProgress.includes(event));
  // A restart or a demotion of this member may have ended a run.
  const mayBeInterrupted = (event: ScheduledEvent): boolean =>
    !isRunning && event.hasBegun && !event.isRecurring && recorded(event) !== false;
  const replicated = idle.filter(
    (event) => event.status === 'REPLICA_SIDE_DISABLED' || mayBeInterrupted(event),
  );
  // An event is enabled on a clone of a primary, even if it has run since. Altering it also ends
  // that state on the other members.
  const cloned = idle.filter(
    (event) =>
      event.status === 'ENABLED' &&
      (recorded(event) === false || (event.isInherited && !event.isRecurring)),
  );
  const own = idle.filter((event) => !replicated.includes(event) && !cloned.includes(event));
  const isSettled = ({ age }: ScheduledEvent): boolean => age >= SETTLED_SECONDS;
  const existing = new Set(events.map(keyOf));
  return {
    restore: [...cloned, ...replicated].flatMap((event) => {
      const enabled = recorded(event) ?? (cloned.includes(event) || undefined);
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
