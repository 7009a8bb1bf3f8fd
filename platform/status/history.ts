import type { HistoryEntry, SessionCounts } from '../../common/history/entry.ts';
import { byTime } from '../../common/history/retention.ts';
import { printable } from '../../common/terminal/printable.ts';
import { EVENT_CODES } from '../../operator/event-codes.ts';
import type { EventView } from '../../operator/view.ts';

const OPERATOR_EVENTS_SHOWN = 100;

/** The last events of the current operator, and of its predecessors according to the history. */
export function withEarlierEvents(
  current: readonly EventView[],
  stored: readonly HistoryEntry[],
): readonly EventView[] {
  // The current operator's own version of an event is preferred, since it is never shortened.
  const known = new Set(current.map(({ at, code }) => `${at} ${code}`));
  const earlier = stored
    .filter(({ at, code }) => Object.hasOwn(EVENT_CODES, code) && !known.has(`${at} ${code}`))
    .map(({ at, code, text, process, isWarning, durationMs }) => ({
      at,
      code,
      text,
      ...(process.startsWith('mysql-') && { member: process }),
      ...(isWarning && { isWarning }),
      ...(durationMs !== undefined && { durationMs }),
    }));
  return [...earlier, ...current].sort(byTime).slice(-OPERATOR_EVENTS_SHOWN);
}

/** The field `lastFailover` of the status. */
export function lastFailoverIn(stored: readonly HistoryEntry[]): { lastFailover?: HistoryEntry } {
  const lastFailover = stored.findLast(({ code }) => code === 'FAILOVER');
  return lastFailover === undefined ? {} : { lastFailover };
}

/** Formats a timestamp as `YYYY-MM-DD HH:MM:SS` in local time. */
function localTime(iso: string): string {
  const date = new Date(iso);
  const shifted = new Date(date.getTime() - date.getTimezoneOffset() * 60_000);
  return shifted.toISOString().slice(0, 19).replace('T', ' ');
}

/** Formats the duration of a change of the primary. */
export const seconds = (ms = 0): string => `${(ms / 1000).toFixed(2)} s`;

export function describeSessions(sessions: SessionCounts | null): string {
  if (sessions === null) return 'not counted';
  const { continued, aborted, closed, pending, incomplete } = sessions;
  return (
    `${continued} continued, ${aborted} aborted, ${closed} closed` +
    (pending === 0 ? '' : `, ${pending} not moved yet`) +
    (incomplete.length === 0 ? '' : ` (incomplete: ${incomplete.join(', ')})`)
  );
}

/** The line of `holdfast status` about the last failover, if there was one. */
export function lastFailoverLines(entry: HistoryEntry | undefined): readonly string[] {
  if (entry?.failover === undefined) return [];
  const { from, to, cause } = entry.failover;
  const what = `${from ?? 'primary'} to ${to} (${cause}), ${seconds(entry.durationMs)}`;
  return [printable(`last failover ${localTime(entry.at)}: ${what}`)];
}

/** Formats the history for a terminal. A change of the primary takes two lines. */
export function historyLines(events: readonly HistoryEntry[]): readonly string[] {
  const layerWidth = Math.max(0, ...events.map(({ layer }) => layer.length));
  return events.flatMap(({ at, shard, layer, isWarning, text, repeated, durationMs, failover }) => {
    const where = `${shard === undefined ? '' : `shard ${shard}  `}${layer.padEnd(layerWidth)}`;
    const head = `${localTime(at)}  ${where} ${isWarning ? '!' : ' '} `;
    const times = repeated && ` (${repeated.count} times since ${localTime(repeated.firstAt)})`;
    const lines = [`${head}${text.replaceAll(/\s*\n\s*/g, ' ')}${times ?? ''}`];
    if (failover !== undefined)
      lines.push(
        `${' '.repeat(head.length)}cause: ${failover.cause}; duration: ${seconds(durationMs)}; ` +
          `sessions: ${describeSessions(failover.sessions)}`,
      );
    return lines.map(printable);
  });
}
