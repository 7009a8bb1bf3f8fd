import { qualified, type Routines } from './routine.ts';

/*
 * A BEGIN event has the time zone only if the transaction's first row has used it. That also holds for
 * the log that a replica writes, which backups archive. So these routines change a marker row, whose
 * CHECK constraint uses the zone on every member that applies it.
 */

/** Applications' procedures may call it, so its name must not change. */
export const LOG_TIME_ZONE = qualified('log_time_zone');
const FLIP = qualified('gateway_flip_marker_1');

/**
 * Each open transaction locks rows of its own. The rows exist in advance, because rolling back an
 * insert leaves a gap lock, for which other sessions would wait.
 */
const TABLE = qualified('gateway_zone_markers');
const DIGITS = "JSON_TABLE('[0,1,2,3,4,5,6,7,8,9]', '$[*]' COLUMNS (n INT PATH '$'))";

/** Creates 10,000 rows. Run it only before the procedure exists, or it waits for their locks. */
export const CREATE_ZONE_MARKERS: readonly string[] = [
  `CREATE TABLE IF NOT EXISTS ${TABLE} (id SMALLINT NOT NULL PRIMARY KEY,
    flag TINYINT NOT NULL DEFAULT 0, at TIMESTAMP NOT NULL DEFAULT '2020-01-15 12:00:00',
    CHECK (HOUR(at) + flag >= 0))`,
  `INSERT IGNORE INTO ${TABLE} (id) SELECT a.n * 1000 + b.n * 100 + c.n * 10 + d.n
    FROM ${DIGITS} a, ${DIGITS} b, ${DIGITS} c, ${DIGITS} d`,
  // With the statistics of an empty table, the search would lock every row before its own.
  `ANALYZE TABLE ${TABLE}`,
];

/** Unlike a procedure, a function preserves FOUND_ROWS(). */
const CREATE_FLIP = `CREATE FUNCTION ${FLIP}(own SMALLINT) RETURNS INT DETERMINISTIC
BEGIN
  UPDATE ${TABLE} SET flag = 1 - flag WHERE id = own;
  IF ROW_COUNT() = 1 THEN RETURN 0; END IF;
  SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'All rows of ${TABLE} are locked';
END`;

/**
 * The search starts at a varying row, so that replicas can apply consecutive transactions in parallel.
 * The handler covers LOCK TABLES (1100), and a member (1290) or a transaction (1792) that is
 * read-only. The query returns one marker twice and fails at the second row (1172), which preserves
 * FOUND_ROWS(). It must lock only the marker that changes: a prepared XA transaction would keep any
 * other lock on the old primary alone, and block its applier. In a function, MySQL would ignore SKIP LOCKED.
 */
const CREATE_LOG_TIME_ZONE = `CREATE PROCEDURE ${LOG_TIME_ZONE}()
BEGIN
  DECLARE lowest SMALLINT DEFAULT MICROSECOND(SYSDATE(6)) % 1000;
  DECLARE own SMALLINT;
  DECLARE EXIT HANDLER FOR 1100, 1290, 1792 BEGIN END;
  DECLARE CONTINUE HANDLER FOR 1172 BEGIN END;
  SELECT /*+ SET_VAR(sql_big_selects = ON) */ marker.id INTO own FROM ${TABLE} marker,
    JSON_TABLE(JSON_ARRAY(marker.id, marker.id), '$[*]' COLUMNS (n FOR ORDINALITY)) twice
    WHERE marker.id >= lowest LIMIT 2 FOR UPDATE OF marker SKIP LOCKED;
  SET own = ${FLIP}(own);
END`;

export const TIME_ZONE_ROUTINES: Routines = {
  [FLIP]: CREATE_FLIP,
  [LOG_TIME_ZONE]: CREATE_LOG_TIME_ZONE,
};
