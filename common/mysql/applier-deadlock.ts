/*
 * Detects a replication applier that waits for itself. The usual cause is a prepared XA
 * transaction: the applier needs a lock that the source did not need, and the XA COMMIT that would
 * release it comes later in the log. MySQL's deadlock detection does not see that cycle.
 *
 * INNODB_TRX is not used, because frequent reads keep it stale, and an emoji in any statement makes
 * it unreadable.
 */

const THREADS = 'performance_schema.threads';
const ROW_WAITS = 'performance_schema.data_lock_waits';
const LOCKS = 'performance_schema.metadata_locks';

/**
 * The threads that release their locks without the applier's help. MySQL attributes the locks of a
 * prepared transaction to a worker, to a thread that has ended, or to the main thread.
 */
const OUTSIDERS = `SELECT THREAD_ID FROM ${THREADS}
  WHERE NAME NOT IN ('thread/sql/replica_worker', 'thread/sql/main')`;

const waitsForRow = (condition: string): string =>
  `EXISTS (SELECT 1 FROM ${ROW_WAITS} WHERE REQUESTING_THREAD_ID = worker.THREAD_ID ${condition})`;

/** Table locks identify a transaction's thread. A row lock names the thread that last split its page. */
const IS_OUTSIDE = `EXISTS (SELECT 1 FROM performance_schema.data_locks
  WHERE ENGINE_TRANSACTION_ID = BLOCKING_ENGINE_TRANSACTION_ID AND LOCK_TYPE = 'TABLE'
    AND THREAD_ID IN (${OUTSIDERS}))`;

const WAITS_WITHIN = `${waitsForRow('')}
    AND NOT ${waitsForRow(`AND ${IS_OUTSIDE}`)}
  OR EXISTS (SELECT 1 FROM ${LOCKS} wanted
    WHERE wanted.OWNER_THREAD_ID = worker.THREAD_ID AND wanted.LOCK_STATUS = 'PENDING'
    AND NOT EXISTS (SELECT 1 FROM ${LOCKS} held
      WHERE held.OWNER_THREAD_ID IN (${OUTSIDERS}) AND held.OBJECT_TYPE = wanted.OBJECT_TYPE
      AND held.OBJECT_SCHEMA <=> wanted.OBJECT_SCHEMA AND held.OBJECT_NAME <=> wanted.OBJECT_NAME))`;

/** In these states, a worker's transaction is not the oldest one. */
const WAITS_FOR_TURN = `COALESCE(PROCESSLIST_STATE, '') IN (
  'Waiting for preceding transaction to commit', 'Waiting for an event from Coordinator')`;

/** Crash recovery rolls transactions back in the background, and that releases their locks. */
const IS_RECOVERING = `EXISTS (SELECT 1 FROM ${THREADS}
  WHERE NAME = 'thread/innodb/trx_recovery_rollback_thread')`;

/**
 * Returns `deadlocked` = 1 if no worker can run: at least one waits for a lock that only the
 * applier can release, and the others wait for their turn. The tables are not read atomically, so
 * a deadlock is certain only if the result repeats while no transaction commits.
 */
export const APPLIER_DEADLOCK_STATEMENT = `SELECT
    MAX(locked) AND MIN(locked OR queued) AND NOT ${IS_RECOVERING} AS deadlocked
  FROM (SELECT ${WAITS_WITHIN} AS locked, ${WAITS_FOR_TURN} AS queued
    FROM performance_schema.replication_applier_status_by_worker worker
      JOIN ${THREADS} USING (THREAD_ID)
    WHERE CHANNEL_NAME = '' AND APPLYING_TRANSACTION <> '') workers`;

/** Explains a deadlock in place of an applier's error message. */
export const APPLIER_DEADLOCK =
  'the applier is deadlocked: it waits for a lock that only a later transaction releases, such ' +
  'as the XA COMMIT of a prepared transaction';
