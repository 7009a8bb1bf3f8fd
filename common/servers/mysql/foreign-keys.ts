/**
 * Builds CONCAT arguments that quote the name in `column` with backticks. CHAR(96) is the backtick.
 */
const quoted = (column: string): string =>
  `CHAR(96 USING utf8mb3), REPLACE(${column}, CHAR(96 USING utf8mb3), CHAR(96, 96 USING utf8mb3)), CHAR(96 USING utf8mb3)`;

const TABLES = [
  'SELECT constraint_schema AS db, table_name AS name FROM information_schema.referential_constraints',
  'SELECT unique_constraint_schema, referenced_table_name FROM information_schema.referential_constraints',
].join(' UNION ');

/**
 * Statements for `init_file` that open every table on either side of a foreign key. InnoDB loads a
 * table's foreign keys when the table is first opened, and a concurrent write ignores foreign keys
 * that are not loaded yet (MySQL 8.4 and 9.7). The tables are opened with CHECKSUM TABLE … QUICK,
 * which reads no rows and does not fail for a missing table.
 */
export const LOAD_FOREIGN_KEYS = `SET SESSION group_concat_max_len = 67108864;
SET @load_keys = (SELECT COALESCE(CONCAT('CHECKSUM TABLE ', GROUP_CONCAT(${quoted('db')}, '.', ${quoted('name')}), ' QUICK'), 'DO 0') FROM (${TABLES}) AS related);
PREPARE load_keys FROM @load_keys;
EXECUTE load_keys;
DEALLOCATE PREPARE load_keys;`;
