import { qualified, type Routines } from './routine.ts';

/*
 * Stored routines that set session state which no SQL statement can set directly, such as
 * `ROW_COUNT()`. They work by writing to the temporary table `gateway_scratch`, which is not
 * replicated.
 */

export const CLEAR_INSERT_ID = qualified('gateway_clear_insert_id_2');
export const RESTORE_COUNTS = qualified('gateway_restore_counts_1');
const FILL = qualified('gateway_fill_1');

/**
 * Creates the temporary table `gateway_scratch` if it is missing, as a side effect of calling
 * RESTORE_COUNTS. This avoids `CREATE … IF NOT EXISTS`, which inside a transaction adds a warning
 * to a later ROLLBACK even if the table already existed.
 */
export const CREATE_SCRATCH = `CALL ${RESTORE_COUNTS}(0, 0)`;

/** An SQL expression that raises `count` warnings and evaluates to 0. */
export const raisingWarnings = (count: string | number): string =>
  `BENCHMARK(${count}, CAST(CONCAT('x', RAND()) AS SIGNED))`;

/**
 * Inserts rows into the temporary table `gateway_scratch` without changing the client's
 * `FOUND_ROWS()`. This works because MySQL restores `FOUND_ROWS()` when a stored function returns.
 * Do not call the function with `DO`, which sets `FOUND_ROWS()` to 1.
 */
const CREATE_FILL = `CREATE FUNCTION ${FILL}(missing BIGINT) RETURNS INT DETERMINISTIC
BEGIN
  DECLARE batch JSON;
  WHILE missing > 0 DO
    SET batch = CONCAT('[0', REPEAT(',0', LEAST(missing, 1000) - 1), ']');
    INSERT INTO gateway_scratch SELECT missing + 1 - n
      FROM JSON_TABLE(batch, '$[*]' COLUMNS (n FOR ORDINALITY)) AS b;
    SET missing = missing - 1000;
  END WHILE;
  RETURN 0;
END`;

/**
 * Sets `ROW_COUNT()` to `row_total`, and `@@warning_count` to `warning_total`. To do so, runs a
 * DELETE on `gateway_scratch` that affects that many rows and raises that many warnings. Without
 * the LIMIT, `sql_safe_updates` would reject the DELETE.
 */
const CREATE_RESTORE_COUNTS = `CREATE PROCEDURE ${RESTORE_COUNTS}(row_total BIGINT, warning_total INT)
BEGIN
  DECLARE unused INT;
  BEGIN
    DECLARE EXIT HANDLER FOR SQLSTATE '42S02' CREATE TEMPORARY TABLE gateway_scratch
      (id BIGINT UNSIGNED PRIMARY KEY AUTO_INCREMENT) ENGINE = InnoDB;
    DELETE FROM gateway_scratch LIMIT 0;
  END;
  SET unused = ${FILL}(row_total);
  DELETE IGNORE FROM gateway_scratch WHERE NOT ${raisingWarnings('IF(id = 1, warning_total, 0)')}
    LIMIT row_total;
END`;

/**
 * Clears an `insert_id` that was set but not consumed, and would otherwise apply to a later INSERT.
 * Only inserting a row clears the value, so the procedure inserts one into the gateway's temporary
 * table.
 */
const CREATE_CLEAR_INSERT_ID = `CREATE PROCEDURE ${CLEAR_INSERT_ID}()
BEGIN
  DECLARE kept BIGINT UNSIGNED DEFAULT LAST_INSERT_ID();
  IF @@insert_id <> 0 THEN
    INSERT INTO gateway_scratch VALUES ();
    DELETE FROM gateway_scratch LIMIT 1;
  END IF;
  SET last_insert_id = kept;
END`;

export const RESULT_ROUTINES: Routines = {
  [FILL]: CREATE_FILL,
  [RESTORE_COUNTS]: CREATE_RESTORE_COUNTS,
  [CLEAR_INSERT_ID]: CREATE_CLEAR_INSERT_ID,
};
