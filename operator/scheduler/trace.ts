import type { EventStatement } from './event-statement.ts';
import { keyOf, type EventName, type EventRecord } from './events.ts';

/** An event's status, as derived from the most recent statements in the binary logs. */
export interface Trace {
  /** Undefined if neither the statements nor the records determine the status. */
  readonly enabled: boolean | undefined;
  /** Older statements cannot change the result. */
  readonly isFinal: boolean;
}

/**
 * Follows an event back through its statements, to the last one that set its status. Pure.
 * @param statements oldest first, up to the present
 * @param records the events' recorded status from before these statements
 */
export function trace(
  event: EventName,
  statements: readonly EventStatement[],
  records: readonly EventRecord[],
): Trace {
  let key = keyOf(event);
  // The status from a CREATE EVENT IF NOT EXISTS. It applies only if the event did not exist
  // before, because the statement is logged even when it does nothing.
  let ifAbsent: boolean | undefined;
  for (const { verb, event: subject, renamedTo, enabled } of statements.toReversed()) {
    const isGone = keyOf(subject) === key && (verb === 'DROP' || renamedTo !== undefined);
    if (isGone) return { enabled: ifAbsent, isFinal: true };
    if (keyOf(renamedTo ?? subject) !== key) continue;
    if (verb === 'CREATE IF NOT EXISTS') ifAbsent = enabled;
    else if (enabled !== undefined) return { enabled, isFinal: true };
    key = keyOf(subject);
  }
  // Use the recorded status only if a statement that altered the event was found. Otherwise the
  // unseen change may have enabled or disabled it.
  const isExplained = statements.some(
    ({ event: subject, renamedTo }) => keyOf(renamedTo ?? subject) === keyOf(event),
  );
  const record = isExplained ? records.find((one) => keyOf(one) === key) : undefined;
  return { enabled: record?.enabled ?? ifAbsent, isFinal: false };
}
