import type { Load } from '../../decide/observation.ts';
import type { Row } from '../session.ts';
import { IS_SLOW, OPEN_TABLES } from './file-io.ts';

/**
 * Samples a primary's running sessions and disk waits. Unlike the status query, this query works
 * while commits are stalled, because it needs neither the disk nor any lock that a commit holds.
 * For an unfinished file operation, `TIMER_WAIT` is the duration so far, in picoseconds.
 */
export const LOAD_STATEMENT = `SELECT
  COUNT(*) AS sessions,
  COUNT(IF(${IS_SLOW}, 1, NULL)) AS slow,
  COUNT(IF(PROCESSLIST_COMMAND IN ('Query', 'Prepare', 'Execute', 'Fetch', 'Connect')
    AND LEFT(COALESCE(PROCESSLIST_STATE, ''), 4) NOT IN ('Wait', 'User'), 1, NULL)) AS running,
  (SELECT \`COUNT\` FROM information_schema.INNODB_METRICS
    WHERE NAME = 'lock_row_lock_current_waits') AS lockWaits,
  COUNT(IF(PROCESSLIST_STATE = 'Waiting for semi-sync ACK from replica', 1, NULL)) AS unacknowledged,
  (SELECT MAX(TIMER_WAIT) DIV 1000000000 FROM performance_schema.events_waits_current
    WHERE END_EVENT_ID IS NULL AND EVENT_NAME LIKE 'wait/io/file/%') AS diskWaitMs,
  (SELECT ENABLED FROM performance_schema.setup_consumers
    WHERE NAME = 'events_waits_current') AS isMeasured,
  ${OPEN_TABLES} AS opened
  FROM performance_schema.threads WHERE NAME = 'thread/sql/one_connection'`;

/**
 * Parses the result of {@link LOAD_STATEMENT}.
 * @returns undefined if the member's Performance Schema does not measure file I/O waits
 */
export const readLoad = ([row]: readonly Row[]): Load | undefined =>
  row?.['isMeasured'] === 'YES'
    ? {
        // Subtract the sessions that wait for a row lock, because their state still looks like
        // running.
        running: Math.max(0, Number(row['running']) - Number(row['lockWaits'] ?? 0)),
        awaitsAcknowledgment: Number(row['unacknowledged']) > 0,
        diskWaitMs: Number(row['diskWaitMs'] ?? 0),
      }
    : undefined;
