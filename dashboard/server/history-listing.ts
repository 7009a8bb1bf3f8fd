import type { History, HistoryEntry } from '../../common/history/entry.ts';
import { printable } from '../../common/terminal/printable.ts';
import { describeSessions, seconds } from '../../platform/status/history.ts';
import type { Listing, Row } from '../protocol.ts';
import { counted } from '../words.ts';

/** The maximum number of rows that the browser gets. */
const MOST_ROWS = 200;

const cell = (...texts: readonly string[]): readonly string[] => texts.map(printable);

const inShard = ({ shard }: HistoryEntry, text: string): string =>
  shard === undefined ? text : `Shard ${shard}: ${text}`;

function summaryOf(count: number, what: string): string {
  const more =
    count > MOST_ROWS ? ` These are the last ${MOST_ROWS}. holdfast events has all.` : '';
  return `${counted(count, what)} recorded.${more}`;
}

/** Lists failovers and switchovers, newest first, so that frequent events do not bury them. */
export function failoverListing({ events, warnings }: History): Listing {
  const rows = events.flatMap((entry): readonly Row[] => {
    const { at, failover: change, durationMs } = entry;
    if (change === undefined) return [];
    const { from, to, epoch, cause, reason, sessions } = change;
    const cells = [
      Date.parse(at),
      cell(inShard(entry, `${from ?? 'unknown'} → ${to}`), `epoch ${epoch}`),
      cell(cause, reason),
      cell(durationMs === undefined ? 'unknown' : seconds(durationMs)),
      cell(describeSessions(sessions)),
    ];
    return [{ cells, isWarning: sessions !== null && sessions.aborted + sessions.closed > 0 }];
  });
  return {
    summary: summaryOf(rows.length, 'promotion'),
    warnings: cell(...warnings),
    columns: ['time', 'primary', 'cause', 'duration', 'gateway sessions'],
    rows: rows.slice(-MOST_ROWS).toReversed(),
  };
}

/** Lists the events of all layers, newest first. */
export function eventListing({ events, warnings }: History): Listing {
  const rows = events.slice(-MOST_ROWS).map((entry): Row => {
    const { at, process, code, text, repeated, isWarning = false } = entry;
    const kind = repeated === undefined ? code : `${code}, ${repeated.count} times`;
    return { cells: [Date.parse(at), cell(inShard(entry, process)), cell(text, kind)], isWarning };
  });
  return {
    summary: summaryOf(events.length, 'event'),
    warnings: cell(...warnings),
    columns: ['time', 'process', 'event'],
    rows: rows.toReversed(),
  };
}
