import type { Row } from '../session.ts';

/* Queries what a member's threads are waiting for. */

const WAIT_COUNTS = 'performance_schema.events_waits_summary_by_thread_by_event_name';
const LOCKS = 'performance_schema.metadata_locks';
const STAGES = 'performance_schema.events_stages_current';

/**
 * A subquery that keeps this file's tables open, without reading them. The first use of a table
 * reads its definition from the disk, and would hang with it.
 */
export const OPEN_TABLES = `(SELECT 1 FROM ${WAIT_COUNTS}, ${STAGES}, ${LOCKS},
  performance_schema.global_status, performance_schema.error_log LIMIT 0)`;

const METADATA_LOCK = 'Waiting for table metadata lock';

/** A condition on `performance_schema.threads`: the session's statement is taking seconds. */
export const IS_SLOW = `PROCESSLIST_COMMAND IN ('Query', 'Prepare', 'Execute', 'Killed')
  AND (PROCESSLIST_TIME >= 2 OR PROCESSLIST_STATE = '${METADATA_LOCK}')
  AND LEFT(COALESCE(PROCESSLIST_STATE, ''), 16) NOT IN ('User sleep', 'User lock', 'Waiting for GTID')`;

const COMMITTING = 'waiting for handler commit';
/** The states in which DDL handles files. TRUNCATE, DROP and RENAME stay in the first. */
const FILE_STATES = [
  'checking permissions',
  'creating table',
  'After create',
  'preparing for alter table',
  'committing alter table to storage engine',
  'alter table (log apply table)',
  'rename result table',
  COMMITTING,
];

/** DDL updates the optimizer statistics, and keeps its state while a client has locked their rows. */
const ARE_STATISTICS_IN_USE = `EXISTS (SELECT 1 FROM ${LOCKS} WHERE OBJECT_SCHEMA = 'mysql'
  AND OBJECT_NAME IN ('innodb_table_stats', 'innodb_index_stats') AND LOCK_TYPE <> 'SHARED')`;

/** Lists slow sessions, and all threads that are in a file operation. */
export const WAITS_STATEMENT = `SELECT THREAD_ID AS thread, PROCESSLIST_STATE AS state,
  LEFT(PROCESSLIST_INFO, 300) AS statement,
  NAME = 'thread/sql/one_connection' AND ${IS_SLOW} AS isSlow,
  IF(PROCESSLIST_STATE IN ('${FILE_STATES.join("', '")}'), CONCAT_WS(' ',
    (SELECT SUM(COUNT_STAR) FROM ${WAIT_COUNTS} WHERE THREAD_ID = t.THREAD_ID),
    (SELECT MAX(WORK_COMPLETED) FROM ${STAGES} WHERE THREAD_ID = t.THREAD_ID)), NULL) AS progress,
  ${ARE_STATISTICS_IN_USE} AS areStatisticsInUse,
  (SELECT MAX(TIMER_WAIT) DIV 1000000000 FROM performance_schema.events_waits_current
    WHERE THREAD_ID = t.THREAD_ID AND END_EVENT_ID IS NULL
      AND EVENT_NAME LIKE 'wait/io/file/%') AS fileWaitMs
  FROM performance_schema.threads t HAVING isSlow OR fileWaitMs IS NOT NULL`;

/** A DDL statement in a phase in which it only creates, renames or deletes files, or commits. */
export interface FileStep {
  /** Changes whenever the session makes any visible progress. */
  readonly id: string;
  readonly isCommitting: boolean;
}

export interface Waits {
  /** The duration of the oldest unfinished file operation that the Performance Schema shows. */
  readonly fileWaitMs: number;
  /** The number of slow sessions that a hung file could be blocking, other than running DDL. */
  readonly blocked: number;
  /** Whether a slow DDL statement is in a file operation, or in one of {@link steps}. */
  readonly hasWaitingDdl: boolean;
  readonly awaitsMetadataLock: boolean;
  readonly steps: readonly FileStep[];
}

/** A session in one of these states waits for a client, or for a lock that a client took. */
const CLIENT_WAIT = /^Waiting for (global read|commit|backup) lock|(to|from) client$/;
const COMMENTS = /\/\*.*?\*\/|^\s*(--|#).*?$/gms;
const DDL = /^\s*(ALTER|CREATE|DROP|OPTIMIZE|RENAME|TRUNCATE)\b/i;
const QUERY = /^[\s(]*(SELECT|WITH|TABLE|DO|CHECK|CHECKSUM)\b/i;

const stateOf = (row: Row): string => (row['state'] as string | null) ?? '';
const sqlOf = (row: Row): string =>
  ((row['statement'] as string | null) ?? '').replace(COMMENTS, '');
const isInFile = (row: Row): boolean => row['fileWaitMs'] !== null;
const isDdl = (row: Row): boolean => DDL.test(sqlOf(row));

function mayBeBlocked(row: Row): boolean {
  if (isDdl(row) || CLIENT_WAIT.test(stateOf(row))) return false;
  const isLongQuery = stateOf(row) === 'executing' && QUERY.test(sqlOf(row));
  return isInFile(row) || !isLongQuery;
}

/** Parses the result of {@link WAITS_STATEMENT}. */
export function readWaits(rows: readonly Row[]): Waits {
  const slow = rows.filter((row) => Number(row['isSlow']) === 1);
  const ddl = slow.filter(isDdl);
  const steps = ddl
    .filter((row) => Number(row['areStatisticsInUse']) !== 1)
    .filter((row) => FILE_STATES.includes(stateOf(row)) && !/\bSELECT\b/i.test(sqlOf(row)))
    .map((row) => ({
      id: JSON.stringify([row['thread'], row['progress'], row['state']]),
      isCommitting: stateOf(row) === COMMITTING,
    }));
  return {
    fileWaitMs: Math.max(0, ...rows.map((row) => Number(row['fileWaitMs']))),
    blocked: slow.filter(mayBeBlocked).length,
    hasWaitingDdl: steps.length > 0 || ddl.some(isInFile),
    awaitsMetadataLock: slow.some((row) => stateOf(row) === METADATA_LOCK),
    steps,
  };
}

/**
 * Reads InnoDB's counters, because the Performance Schema does not show background page I/O. After
 * an I/O error, InnoDB retries a doublewrite every 10 s without end, which only its log shows.
 */
export const PAGE_IO_STATEMENT = `SELECT VARIABLE_NAME AS counter, VARIABLE_VALUE AS value,
  (SELECT COUNT(*) FROM performance_schema.error_log WHERE LOGGED > NOW() - INTERVAL 15 SECOND
    AND DATA LIKE 'I/O error while writing to file%Retrying%') AS retries
  FROM performance_schema.global_status WHERE VARIABLE_NAME LIKE 'Innodb%'`;

/** InnoDB's reads or writes, without those of the redo log. */
export interface IoCounters {
  readonly pending: number;
  /** Operations begun since mysqld started. Includes those on the sort files of DDL. */
  readonly started: number;
  /** Pages transferred since mysqld started. */
  readonly pages: number;
}

export type PageIo = Readonly<Record<'reads' | 'writes', IoCounters>>;

/** Parses the result of {@link PAGE_IO_STATEMENT}. */
export function readPageIo(rows: readonly Row[]): PageIo {
  const value = (name: string): number =>
    Number(rows.find((row) => row['counter'] === `Innodb_${name}`)?.['value'] ?? 0);
  const retries = Number(rows[0]?.['retries'] ?? 0);
  return {
    reads: {
      pending: value('data_pending_reads'),
      started: value('data_reads'),
      pages: value('pages_read'),
    },
    writes: {
      pending: value('data_pending_writes') - value('os_log_pending_writes') + retries,
      started: value('data_writes') - value('log_writes'),
      pages: value('pages_written'),
    },
  };
}
