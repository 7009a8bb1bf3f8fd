import {
  ALIVE_LOCK,
  EPOCH_TABLE,
  LEASE_TABLE,
  MAX_GATEWAYS,
  PROCESS_MARK,
} from '../../common/names.ts';
import { MARKS, TAG_MARK } from './marks.ts';
import { qualified, type Routines } from './routine.ts';

export const ACQUIRE_LEASE = qualified('gateway_acquire_lease_1');
export const REVOKE_LEASE = qualified('gateway_revoke_lease_1');
export const SURVEY = qualified('gateway_survey_1');

export const CREATE_LEASE_TABLE = `CREATE TABLE IF NOT EXISTS ${LEASE_TABLE} (
  slot SMALLINT NOT NULL PRIMARY KEY,
  process CHAR(16) CHARSET ascii NOT NULL UNIQUE,
  lease CHAR(36) CHARSET ascii NOT NULL)`;

const IS_PRIMARY = `EXISTS (SELECT 1 FROM ${EPOCH_TABLE}
  WHERE epoch = known_epoch AND server_uuid = @@server_uuid AND NOT @@read_only)`;

/**
 * The stored procedure that cleans up after a failed gateway: it deletes the gateway's row in the
 * lease table, and kills the gateway's sessions. The procedure completes even if its caller
 * disconnects.
 * If one of those sessions holds the global read lock, the DELETE times out. The sessions are still
 * killed, so the next call can delete the row.
 * IGNORE INDEX forces a hash join, because each index lookup in the Performance Schema scans all
 * threads.
 */
const CREATE_REVOKE_LEASE = `CREATE PROCEDURE ${REVOKE_LEASE}(known_epoch BIGINT UNSIGNED, lost CHAR(16) CHARSET ascii)
IF IS_FREE_LOCK(CONCAT('${ALIVE_LOCK}', lost)) AND ${IS_PRIMARY} THEN
  BEGIN
    DECLARE EXIT HANDLER FOR 1205 ROLLBACK AND NO CHAIN NO RELEASE;
    DELETE FROM ${LEASE_TABLE} WHERE process = lost;
    COMMIT AND NO CHAIN NO RELEASE;
  END;
  BEGIN
    DECLARE victim BIGINT UNSIGNED;
    DECLARE sessions CURSOR FOR SELECT processlist_id
      FROM performance_schema.threads IGNORE INDEX (PRIMARY)
      JOIN ${MARKS} IGNORE INDEX (PRIMARY) USING (thread_id)
      WHERE variable_name = CONCAT('${PROCESS_MARK}', lost);
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
    DECLARE CONTINUE HANDLER FOR 1094 BEGIN END;
    DECLARE CONTINUE HANDLER FOR 1095 SELECT victim AS survivor;
    OPEN sessions;
    LOOP
      FETCH sessions INTO victim;
      KILL victim;
    END LOOP;
  END;
END IF`;

/**
 * The stored procedure that registers a gateway process in a numbered row (slot) of the lease
 * table. The procedure first tries the slot whose number is the gateway's index. If that slot
 * belongs to another process that still seems alive, it tries a higher slot.
 */
const CREATE_ACQUIRE_LEASE = `CREATE PROCEDURE ${ACQUIRE_LEASE}(known_epoch BIGINT UNSIGNED,
  caller CHAR(16) CHARSET ascii, wanted SMALLINT)
BEGIN
  DECLARE holder CHAR(16) CHARSET ascii;
  WHILE ${IS_PRIMARY} AND NOT EXISTS (SELECT 1 FROM ${LEASE_TABLE} WHERE process = caller) DO
    SELECT MAX(process) INTO holder FROM ${LEASE_TABLE} WHERE slot = wanted;
    IF holder <> caller THEN CALL ${REVOKE_LEASE}(known_epoch, holder); END IF;
    INSERT IGNORE INTO ${LEASE_TABLE} VALUES (wanted, caller, UUID());
    COMMIT AND NO CHAIN NO RELEASE;
    SET wanted = wanted + ${MAX_GATEWAYS};
  END WHILE;
END`;

/**
 * The stored procedure that finds out which GTID tags are in use. It reads, in order: the calling
 * gateway's row in the lease table, the tags that sessions hold, `gtid_executed`, and the lease row
 * again. If the lease row is unchanged, the returned `gtid_executed` is final for each tag that no
 * session held.
 */
const CREATE_SURVEY = `CREATE PROCEDURE ${SURVEY}(known_epoch BIGINT UNSIGNED, caller CHAR(16) CHARSET ascii)
BEGIN
  SELECT lease FROM ${LEASE_TABLE} WHERE process = caller LIMIT 1;
  SELECT JSON_ARRAYAGG(SUBSTRING(variable_name, ${TAG_MARK.length + 1})) AS tags FROM ${MARKS}
    WHERE variable_name LIKE '${TAG_MARK}%' LIMIT 1;
  SELECT @@global.gtid_executed AS executed LIMIT 1;
  COMMIT AND NO CHAIN NO RELEASE;
  SELECT ${IS_PRIMARY} AS isPrimary, MAX(slot) AS slot, MAX(lease) AS lease
    FROM ${LEASE_TABLE} WHERE process = caller LIMIT 1;
END`;

export const LEASE_ROUTINES: Routines = {
  [REVOKE_LEASE]: CREATE_REVOKE_LEASE,
  [ACQUIRE_LEASE]: CREATE_ACQUIRE_LEASE,
  [SURVEY]: CREATE_SURVEY,
};
