import { qualified, type Routines } from './routine.ts';

/*
 * Routines that set session state for which MySQL has no statement. Their temporary table,
 * `gateway_scratch`, is not replicated.
 */

export const CLEAR_INSERT_ID = qualified('gateway_clear_insert_id_2');
export const RESTORE_COUNTS = qualified('gateway_restore_counts_1');
const FILL = qualified('gateway_fill_1');

/**
 * Creates the temporary table if it is missing. In a transaction, even `IF NOT EXISTS` would add a
 * warning to the ROLLBACK.
 */
export const CREATE_SCRATCH = `CALL ${RESTORE_COUNTS}(0, 0)`;

/** An SQL expression that raises `count` warnings and evaluates to 0. */
export const raisingWarnings = (count: string | number): string =>
  `BENCHMARK(${count}, CAST(CONCAT('x', RAND()) AS SIGNED))`;

/**
 * Inserts rows into the temporary table. This is a function because MySQL restores `FOUND_ROWS()`
 * after a function. Calling it with `DO` would set that value to 1.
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

/** Sets `ROW_COUNT()` and `@@warning_count` by deleting rows. `sql_safe_updates` needs the limit. */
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
 * Clears an unused `SET insert_id`, which would apply to a later INSERT. The only way to clear the
 * value is to insert a row.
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
