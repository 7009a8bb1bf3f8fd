import { keyOf, type EventName } from './events.ts';

/** A change that some scheduled event has committed. The binary log does not say which event. */
export interface EventCommit {
  /** In Unix seconds, by the clock of the member that ran the event. */
  readonly at: number;
  /** The `server_id` of that member. */
  readonly serverId: number;
  /** The table's name without its schema. Undefined for a change that was logged as a statement. */
  readonly table: string | undefined;
}

export interface EventHistory {
  readonly commits: readonly EventCommit[];
  /** When events were created, by {@link keyOf}, as far as the logs show it. */
  readonly createdAt: ReadonlyMap<string, number>;
  /** `commits` may lack changes up to this time, in Unix seconds. */
  readonly completeSince: number;
}

/** A one-time event that another primary may have started. */
export interface Suspect extends EventName {
  /** In Unix seconds. */
  readonly dueAt: number;
  readonly body: string;
  /** The `server_id` of a member that is known not to have started the event. */
  readonly notOn: number | undefined;
}

const wordsOf = (text: string): readonly string[] =>
  text.toLowerCase().match(/[\w$\u0080-\uFFFF]+/g) ?? [];

/**
 * Decides whether a one-time event may have committed anything. An event that writes a table has to
 * name it, unless it uses dynamic SQL, a routine or a view. A trigger's changes are logged together
 * with the table that has the trigger. Pure.
 * @param indirections the names of all routines and views
 * @returns `nothing` only if that is certain
 */
export function committedBy(
  suspect: Suspect,
  { commits, createdAt, completeSince }: EventHistory,
  indirections: readonly string[],
): 'nothing' | 'changes' | 'unknown' {
  const { dueAt, body, notOn } = suspect;
  // `AT NOW()` is up to a second before the event exists.
  const earliest = Math.max(dueAt, createdAt.get(keyOf(suspect)) ?? 0);
  const words = new Set(wordsOf(body));
  const mentions = (name: string): boolean => wordsOf(name).every((word) => words.has(word));
  const mayWriteAnything = mentions('EXECUTE') || indirections.some(mentions);
  const hasCommitted = commits.some(
    ({ at, serverId, table }) =>
      at >= earliest &&
      serverId !== notOn &&
      (mayWriteAnything || table === undefined || mentions(table)),
  );
  if (hasCommitted) return 'changes';
  return completeSince <= earliest ? 'nothing' : 'unknown';
}
