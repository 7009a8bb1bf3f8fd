import type { EventStatement } from './event-statement.ts';
import { keyOf, type EventName, type EventRecord } from './events.ts';

/**
 * Whether a scheduled event is enabled, according to the most recent statements in the binary logs.
 */
export interface Trace {
  /**
   * Whether the scheduled event is enabled. Undefined if neither the logged statements nor the
   * recorded status determine that.
   */
  readonly enabled: boolean | undefined;
  /** True if reading older statements from the binary logs could not change `enabled`. */
  readonly isFinal: boolean;
}

/**
 * Determines whether a scheduled event is enabled, by searching backward for the last statement
 * that set its status. Has no side effects.
 * @param statements oldest first, up to the present
 * @param records the status that was recorded for each scheduled event before these statements
 */
export function trace(
  event: EventName,
  statements: readonly EventStatement[],
  records: readonly EventRecord[],
): Trace {
  let key = keyOf(event);
  // Whether a CREATE EVENT IF NOT EXISTS declared the scheduled event as enabled. MySQL logs that
  // statement even when it does nothing, so use this value only if the event did not exist before.
  let ifAbsent: boolean | undefined;
  for (const { verb, event: subject, renamedTo, enabled } of statements.toReversed()) {
    const isGone = keyOf(subject) === key && (verb === 'DROP' || renamedTo !== undefined);
    if (isGone) return { enabled: ifAbsent, isFinal: true };
    if (keyOf(renamedTo ?? subject) !== key) continue;
    if (verb === 'CREATE IF NOT EXISTS') ifAbsent = enabled;
    else if (enabled !== undefined) return { enabled, isFinal: true };
    key = keyOf(subject);
  }
  // No statement settled whether the scheduled event is enabled, although the event has changed
  // since `records` was saved. Fall back to `records` only if some statement names the event, and
  // so explains the change. Otherwise a statement is missing, and might have enabled or disabled
  // the event.
  const isExplained = statements.some(
    ({ event: subject, renamedTo }) => keyOf(renamedTo ?? subject) === keyOf(event),
  );
  const record = isExplained ? records.find((one) => keyOf(one) === key) : undefined;
  return { enabled: record?.enabled ?? ifAbsent, isFinal: false };
}
