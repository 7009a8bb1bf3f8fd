import { Problem } from '../../common/errors/problem.ts';
import { FOLLOW_DATABASE } from '../../common/names.ts';
import { literals } from '../../common/sql/quote.ts';
import { printable } from '../../common/terminal/printable.ts';

/**
 * Keeps holdfast's other commands from writing to a database that is being migrated.
 * @param query runs a statement on the primary; only the row count is used
 * @param operation the prefix of the error message, such as `Cannot import`
 * @throws Problem if one of the databases is being migrated
 */
export async function refuseCopies(
  query: (sql: string) => Promise<readonly unknown[]>,
  databases: readonly string[] | 'all',
  operation: string,
): Promise<void> {
  const has = async (from: string): Promise<boolean> =>
    (await query(`SELECT 1 FROM ${from}`)).length > 0;
  if (
    !(await has(
      `information_schema.tables WHERE table_schema = '${FOLLOW_DATABASE}' AND table_name = 'access'`,
    ))
  )
    return;
  for (const name of databases === 'all' ? [undefined] : databases) {
    const text = name && literals([name]);
    const isChosen = text
      ? `IF(@@lower_case_table_names, LOWER${text}, ${text}) MEMBER OF (value->'$.databases')`
      : 'TRUE';
    if (await has(`${FOLLOW_DATABASE}.access WHERE value->'$.cluster' IS NOT NULL AND ${isChosen}`))
      throw new Problem(
        `${operation}: ${name ? `the database ${printable(name)}` : 'a database'} is being migrated, and nothing else may write to it. Retry after npx holdfast migrate cutover or cancel.`,
        { code: 'MIGRATION_REFUSED' },
      );
  }
}
