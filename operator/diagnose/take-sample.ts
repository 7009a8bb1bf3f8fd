import { DATABASE } from '../../common/names.ts';
import { jsonObject } from '../mysql/json-object.ts';
import { errnoOf, type AdminSession, type Row } from '../mysql/session.ts';
import { VOLUME } from '../mysql/status/disk-space.ts';
import {
  COMMIT_STATES,
  NAMED_LOCKS,
  WRITE_EXCLUDING,
  type Activity,
  type Overview,
  type Sample,
  type Worker,
} from './sample.ts';

/*
 * Queries a member's sessions, locks and applier workers, to diagnose blocked writes. The queries
 * read no user table, so no user's lock can block them.
 */

const DEADLINE_MS = 5000;
const ER_CANNOT_CONVERT_STRING = 3854;
/**
 * How long the disk counts as full after mysqld has logged a disk-full error. A time limit is
 * needed because mysqld logs nothing when space is freed.
 */
const DISK_ERROR_SECONDS = 15;

const list = (values: Readonly<Record<string, string>>, from: string): string =>
  `COALESCE((SELECT JSON_ARRAYAGG(${jsonObject(values)}) FROM ${from}), JSON_ARRAY())`;
const oneOf = (texts: readonly string[]): string => `('${texts.join("', '")}')`;

/**
 * Used instead of INFORMATION_SCHEMA.PROCESSLIST, which needs a temporary table and so fails on a
 * full disk.
 */
const PROCESSES = 'performance_schema.processlist';
const THREADS = 'performance_schema.threads';
const LOCKS = `performance_schema.metadata_locks l
  JOIN ${THREADS} t ON t.THREAD_ID = l.OWNER_THREAD_ID
  WHERE LOCK_STATUS IN ('GRANTED', 'PENDING') AND t.PROCESSLIST_ID <> CONNECTION_ID()`;

const DELIBERATE_WAITS = ['User sleep', 'User lock', 'Waiting for GTID'];

const OVERVIEW = `SELECT ${jsonObject({
  now: 'UNIX_TIMESTAMP(NOW(6))',
  executed: '@@global.gtid_executed',
  maxConnections: '@@global.max_connections',
  transactionsReadOnly: '@@global.transaction_read_only IS TRUE',
  schemaReadOnly: `EXISTS (SELECT 1 FROM information_schema.schemata_extensions
    WHERE SCHEMA_NAME = '${DATABASE}' AND OPTIONS LIKE '%READ ONLY=1%')`,
  connections: "COUNT(IF(USER IN ('system user', 'event_scheduler'), NULL, 1))",
  committing: `COUNT(IF(TIME > 0 AND STATE IN ${oneOf(COMMIT_STATES)}, 1, NULL))`,
  // holdfast's own programs wait in these states all the time.
  slow: `COUNT(IF(TIME > 0 AND INFO IS NOT NULL AND ID <> CONNECTION_ID()
    AND LEFT(COALESCE(STATE, ''), 16) NOT IN ${oneOf(DELIBERATE_WAITS)}, 1, NULL))`,
  volume: jsonObject(VOLUME),
  strongLocks: `(SELECT COUNT(*) FROM performance_schema.metadata_locks
    WHERE OBJECT_TYPE <> 'USER LEVEL LOCK' AND (LOCK_STATUS = 'PENDING' OR LOCK_TYPE IN
      ${oneOf(WRITE_EXCLUDING)} OR (OBJECT_TYPE = 'GLOBAL' AND LOCK_TYPE = 'SHARED')))`,
  diskError: `(SELECT MAX(ERROR_CODE) FROM performance_schema.error_log
    WHERE LOGGED > NOW() - INTERVAL ${DISK_ERROR_SECONDS} SECOND AND DATA REGEXP
      'No space left on device|Disk is full|Disk quota exceeded|(error|errno|number):? 28[^0-9]')`,
  waitingForSpace: "COUNT(IF(STATE = 'Waiting for disk space', 1, NULL))",
  workers: list(
    {
      session: 't.PROCESSLIST_ID',
      gtid: 'APPLYING_TRANSACTION',
      seconds:
        'TIMESTAMPDIFF(MICROSECOND, APPLYING_TRANSACTION_START_APPLY_TIMESTAMP, NOW(6)) / 1e6',
      progress: `(SELECT WORK_COMPLETED / NULLIF(WORK_ESTIMATED, 0)
      FROM performance_schema.events_stages_current s WHERE s.THREAD_ID = t.THREAD_ID
      AND END_EVENT_ID IS NULL AND (EVENT_NAME LIKE 'stage/innodb/alter table%'
        OR EVENT_NAME = 'stage/sql/copy to tmp table'))`,
      committedAt: 'UNIX_TIMESTAMP(APPLYING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP)',
    },
    `performance_schema.replication_applier_status_by_worker JOIN ${THREADS} t USING (THREAD_ID)
    WHERE CHANNEL_NAME = '' AND APPLYING_TRANSACTION <> ''`,
  ),
})} AS sample FROM ${PROCESSES}`;

const TRANSACTIONS = list(
  {
    id: 'CAST(trx_id AS CHAR)',
    session: 'trx_mysql_thread_id',
    // INNODB_TRX reports times in the system time zone, so convert NOW() to that zone.
    seconds: "TIMESTAMPDIFF(SECOND, trx_started, CONVERT_TZ(NOW(), @@time_zone, 'SYSTEM'))",
    rowsModified: 'trx_rows_modified',
    rowsLocked: 'trx_rows_locked',
  },
  'information_schema.innodb_trx',
);

/**
 * Only the transactions that take part in a row lock wait. Their age is a lower bound, and their
 * size is unknown.
 */
const WAITING_TRANSACTIONS = list(
  {
    id: 'CAST(id AS CHAR)',
    session: 'PROCESSLIST_ID',
    seconds: 'COALESCE(PROCESSLIST_TIME, 0)',
    rowsModified: '0',
    rowsLocked: '0',
  },
  `(SELECT REQUESTING_ENGINE_TRANSACTION_ID AS id, REQUESTING_THREAD_ID AS THREAD_ID
    FROM performance_schema.data_lock_waits
    UNION SELECT BLOCKING_ENGINE_TRANSACTION_ID, BLOCKING_THREAD_ID
    FROM performance_schema.data_lock_waits) involved JOIN ${THREADS} USING (THREAD_ID)`,
);

const activityWith = (locks: string, transactions: string): string =>
  `SELECT ${jsonObject({
    sessions: list(
      {
        id: 'ID',
        user: 'USER',
        host: 'HOST',
        database: 'DB',
        command: 'COMMAND',
        seconds: 'TIME',
        state: 'STATE',
        sql: 'LEFT(INFO, 500)',
      },
      PROCESSES,
    ),
    locks: list(
      {
        session: 't.PROCESSLIST_ID',
        scope: 'OBJECT_TYPE',
        schema: 'OBJECT_SCHEMA',
        name: 'OBJECT_NAME',
        type: 'LOCK_TYPE',
        status: 'LOCK_STATUS',
      },
      locks,
    ),
    transactions,
    // Keep one row per waiting session, which is enough to find the head of a lock queue. MySQL
    // reports n² / 2 rows when n sessions wait for one row lock. An applier keeps all its rows,
    // because each holder of a shared lock blocks it.
    rowLockWaits: list(
      { waiter: 'CAST(waiter AS CHAR)', holder: 'CAST(holder AS CHAR)' },
      `(
    SELECT REQUESTING_ENGINE_TRANSACTION_ID AS waiter, MIN(BLOCKING_ENGINE_TRANSACTION_ID) AS holder
    FROM performance_schema.data_lock_waits GROUP BY waiter, IF(REQUESTING_THREAD_ID IN (
      SELECT THREAD_ID FROM performance_schema.replication_applier_status_by_worker
    ), BLOCKING_ENGINE_TRANSACTION_ID, 0)) waits`,
    ),
  } satisfies Record<keyof Activity, string>)} AS sample`;

/** Excludes GET_LOCK and other advisory locks, because applications normally wait for those. */
const BLOCKING_LOCKS = `${LOCKS} AND OBJECT_TYPE NOT IN ${oneOf(NAMED_LOCKS)}`;

async function queryActivity(session: AdminSession, locks: string): Promise<Activity> {
  const read = async (transactions: string): Promise<Activity> =>
    (await session.query(activityWith(locks, transactions), DEADLINE_MS))[0]?.[
      'sample'
    ] as Activity;
  try {
    return await read(TRANSACTIONS);
  } catch (error) {
    // INNODB_TRX is unreadable while any statement has a character outside utf8mb3, such as an emoji.
    if (errnoOf(error) !== ER_CANNOT_CONVERT_STRING) throw error;
    return await read(WAITING_TRANSACTIONS);
  }
}

/**
 * Reads a member's sessions, transactions and locks, including named locks.
 * @throws DeadlineError if the query times out, or SessionError if it fails
 */
export const readActivity = (session: AdminSession): Promise<Activity> =>
  queryActivity(session, LOCKS);

const NO_ACTIVITY: Activity = { sessions: [], locks: [], transactions: [], rowLockWaits: [] };

interface RawOverview extends Overview {
  /** The number of statements that have run for at least a second. */
  readonly slow: number;
  readonly strongLocks: number;
  readonly volume: Row;
}

/**
 * Reads an overview of what a member is doing. If something may be blocked, a second query reads
 * the member's sessions and locks.
 * @param isSuspect forces the second query, which reads the {@link Activity}
 * @throws DeadlineError if a query times out, or SessionError if it fails
 */
export async function takeSample(
  session: AdminSession,
  isSuspect: boolean,
): Promise<Sample & Pick<RawOverview, 'volume'>> {
  const read = async <T>(sql: string): Promise<T> =>
    (await session.query(sql, DEADLINE_MS))[0]?.['sample'] as T;
  const { slow, strongLocks, ...overview } = await read<RawOverview>(OVERVIEW);
  const workers: readonly Worker[] = overview.workers.toSorted((a, b) => b.seconds - a.seconds);
  const waits =
    isSuspect ||
    slow > 0 ||
    strongLocks > 0 ||
    (workers[0]?.seconds ?? 0) >= 1 ||
    overview.connections >= overview.maxConnections;
  return {
    ...overview,
    workers,
    ...(waits ? await queryActivity(session, BLOCKING_LOCKS) : NO_ACTIVITY),
  };
}
