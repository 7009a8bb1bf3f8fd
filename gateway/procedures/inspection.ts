import { qualified, type Routines } from './routine.ts';

export const INSPECT = qualified('gateway_inspect_1');
const HAS_TEMPORARY_TABLES = qualified('gateway_has_temporary_tables_1');

/**
 * Detects whether the session has temporary tables. No system table lists them for all storage
 * engines, so the function tries to set `binlog_format`. That always fails in a function: with
 * error 3745 if there is a temporary table, and with 1560 otherwise.
 */
const CREATE_HAS_TEMPORARY_TABLES = `CREATE FUNCTION ${HAS_TEMPORARY_TABLES}() RETURNS INT NO SQL
BEGIN
  DECLARE EXIT HANDLER FOR 1560 RETURN 0;
  DECLARE EXIT HANDLER FOR 3745 RETURN 1;
  SET SESSION binlog_format = @@binlog_format;
  RETURN 1;
END`;

/**
 * Describes the calling session's state in a JSON object.
 * - `hasLocks` is null only if the Performance Schema does not report metadata locks. Otherwise the
 * query finds at least the lock on this function.
 * - `hasTemporaryTables` also counts the gateway's own table `gateway_scratch`. Pass `may_drop` to
 * drop that table before the check.
 */
const CREATE_INSPECT = `CREATE FUNCTION ${INSPECT}(may_drop BOOL) RETURNS LONGBLOB READS SQL DATA
BEGIN
  DECLARE thread BIGINT UNSIGNED DEFAULT PS_CURRENT_THREAD_ID();
  IF may_drop AND ${HAS_TEMPORARY_TABLES}() THEN BEGIN
    DECLARE EXIT HANDLER FOR 1051, 1792 BEGIN END;
    DROP TEMPORARY TABLE gateway_scratch;
  END; END IF;
  RETURN JSON_OBJECT(
    'hasTemporaryTables', ${HAS_TEMPORARY_TABLES}(),
    'hasLocks', (SELECT MAX(object_type IN ('USER LEVEL LOCK', 'LOCKING SERVICE')
        OR lock_duration = 'EXPLICIT' OR lock_type = 'SHARED_NO_WRITE')
      FROM performance_schema.metadata_locks WHERE owner_thread_id = thread),
    'variables', (SELECT JSON_ARRAYAGG(JSON_ARRAY(variable_name, IFNULL(LENGTH(variable_value), 0)))
      FROM performance_schema.user_variables_by_thread WHERE thread_id = thread),
    'isTracked', IF(@@session_track_system_variables = '*' AND @@session_track_state_change
      AND @@session_track_schema AND @@session_track_gtids = 'OWN_GTID'
      AND @@session_track_transaction_info = 'CHARACTERISTICS', 1, 0));
END`;

export const INSPECTION_ROUTINES: Routines = {
  [HAS_TEMPORARY_TABLES]: CREATE_HAS_TEMPORARY_TABLES,
  [INSPECT]: CREATE_INSPECT,
};
