import type { MigrationSession } from '../session.ts';

/**
 * Reads the default of a FLOAT column exactly. MySQL shows only six digits of it.
 * @param table the quoted name, as is `column`
 */
export const floatDefault = (
  session: MigrationSession,
  table: string,
  column: string,
): Promise<string | undefined> =>
  // DEFAULT() needs a row, but the table may be empty. So query a derived table, which inherits the
  // column's default and always has one row.
  session.value(`SELECT DEFAULT(v) * 1e0 FROM
    (SELECT t.${column} AS v FROM (SELECT 1) AS one LEFT JOIN ${table} AS t ON FALSE LIMIT 1) AS d`);
