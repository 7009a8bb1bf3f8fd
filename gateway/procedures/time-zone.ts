import { qualified, type Routines } from './routine.ts';

/*
 * MySQL logs a SAVEPOINT only once its transaction has changed a row, even if that change was rolled
 * back. So these routines delete a row of their own in a statement that fails.
 */

export const LOG_TIME_ZONE = qualified('gateway_log_time_zone_2');
export const SAVEPOINT = 'SAVEPOINT holdfast_settings';
const TOUCH = qualified('gateway_touch_1');

/**
 * Each open transaction locks rows of its own. The rows exist in advance, because rolling back an
 * insert leaves a gap lock, for which other sessions would wait.
 */
const TABLE = qualified('gateway_scratch_rows');
const DIGITS = "JSON_TABLE('[0,1,2,3,4,5,6,7,8,9]', '$[*]' COLUMNS (n INT PATH '$'))";

/** Creates 10,000 rows. Run it only before the procedure exists, or it waits for their locks. */
export const CREATE_SCRATCH_ROWS: readonly string[] = [
  `CREATE TABLE IF NOT EXISTS ${TABLE} (id SMALLINT NOT NULL PRIMARY KEY)`,
  `INSERT IGNORE INTO ${TABLE} SELECT a.n * 1000 + b.n * 100 + c.n * 10 + d.n
    FROM ${DIGITS} a, ${DIGITS} b, ${DIGITS} c, ${DIGITS} d`,
];

const CREATE_TOUCH = `CREATE FUNCTION ${TOUCH}(own SMALLINT) RETURNS INT DETERMINISTIC
BEGIN
  DELETE FROM ${TABLE} WHERE id = own;
  IF ROW_COUNT() = 1 THEN SIGNAL SQLSTATE '45001'; END IF;
  SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'All rows of ${TABLE} are locked';
  RETURN 0;
END`;

/**
 * Writes the session's time zone to the binary log. MySQL adds the zone to an event only if the same
 * command has used it. The handler also covers LOCK TABLES (1100), and a member (1290) or a
 * transaction (1792) that is read-only. The query fails at its second row (1172), which preserves
 * FOUND_ROWS(). So would a function, but there MySQL ignores SKIP LOCKED.
 */
const CREATE_LOG_TIME_ZONE = `CREATE PROCEDURE ${LOG_TIME_ZONE}()
BEGIN
  DECLARE unused DATETIME DEFAULT FROM_UNIXTIME(1);
  BEGIN
    DECLARE own SMALLINT;
    DECLARE EXIT HANDLER FOR SQLSTATE '45001', 1100, 1290, 1792 BEGIN END;
    DECLARE CONTINUE HANDLER FOR 1172 BEGIN END;
    SELECT id INTO own FROM ${TABLE} LIMIT 2 FOR UPDATE SKIP LOCKED;
    SET own = ${TOUCH}(own);
  END;
  ${SAVEPOINT};
END`;

export const TIME_ZONE_ROUTINES: Routines = {
  [TOUCH]: CREATE_TOUCH,
  [LOG_TIME_ZONE]: CREATE_LOG_TIME_ZONE,
};
