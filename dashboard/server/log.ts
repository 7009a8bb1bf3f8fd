import type { HistoryEntry } from '../../common/history/entry.ts';
import { describeSessions, seconds } from '../../platform/status/history.ts';
import type { Change, LogEntry } from '../protocol.ts';

const SHOWN = 40;

/** The change of the primary that an entry records, if any. */
export const changeOf = ({ failover, durationMs }: HistoryEntry): Change | undefined =>
  failover && {
    from: failover.from,
    to: failover.to,
    cause: failover.cause,
    duration: seconds(durationMs),
    sessions: describeSessions(failover.sessions),
  };

/** Arranges the end of `holdfast events` for the browser. */
export const logOf = (events: readonly HistoryEntry[]): readonly LogEntry[] =>
  events.slice(-SHOWN).map((entry) => {
    const { at, shard, process, code, text, isWarning, repeated } = entry;
    const change = changeOf(entry);
    return { at, shard, process, code, text, isWarning, times: repeated?.count, change };
  });
