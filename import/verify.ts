import { literal, literals, qualified, quoted } from '../common/sql/quote.ts';
import type { Root } from './cluster.ts';
import { Refusal } from './errors.ts';
import type { DumpSession } from './session.ts';
import type { Workspace } from './workspace.ts';

/*
 * The import creates views and checks foreign keys later than the dump file specifies. These checks
 * reject a dump for which that delay would change the result.
 */

/**
 * Counts the columns of each view in the staging databases. The result is keyed by the view's
 * qualified name in the dump.
 */
export async function viewWidths(
  session: DumpSession,
  workspace: Workspace,
): Promise<ReadonlyMap<string, string>> {
  const widths = new Map<string, string>();
  for (const { source, objects } of workspace.plan.databases.values()) {
    const rows = await session.query(`SELECT table_name, COUNT(*) FROM information_schema.columns
      WHERE table_schema = '${workspace.staging(source)}' GROUP BY 1`);
    for (const [name, count = ''] of rows)
      if (objects.has(`VIEW ${name}`)) widths.set(`${source}.${name}`, count);
  }
  return widths;
}

/**
 * Checks that creating the views last, as the import does, gives each view as many columns as
 * following the dump's order. MySQL expands `*` when it creates a view, so the counts can differ if
 * the dump alters a table after creating a view on that table.
 * @throws Refusal if the counts differ
 */
export function checkWidths(
  loaded: ReadonlyMap<string, string>,
  rehearsed: ReadonlyMap<string, string>,
): void {
  for (const [view, width] of loaded) {
    if (rehearsed.get(view) === width) continue;
    throw new Refusal(
      `The view ${view} selects * from a table whose columns the file changes later. List the view's columns instead.`,
    );
  }
}

type KeyColumn = readonly [
  table: string,
  key: string,
  column: string,
  parentDatabase: string,
  parent: string,
  parentColumn: string,
];

/**
 * Runs the foreign key checks that the dump requested, but that the import skipped while loading
 * the given tables.
 * @param tables table names, keyed by their database's name in the dump
 * @throws Refusal if a row references a missing parent row
 */
export async function checkParents(
  root: Root,
  workspace: Workspace,
  tables: ReadonlyMap<string, ReadonlySet<string>>,
): Promise<void> {
  for (const [source, names] of tables) {
    const staging = workspace.staging(source);
    const columns =
      await root<KeyColumn>(`SELECT JSON_ARRAY(table_name, constraint_name, column_name,
        referenced_table_schema, referenced_table_name, referenced_column_name)
      FROM information_schema.key_column_usage WHERE table_schema = '${staging}'
        AND table_name IN ${literals([...names])} AND (referenced_table_schema, referenced_table_name)
          IN (SELECT table_schema, table_name FROM information_schema.tables)`);
    const queries = [...Map.groupBy(columns, ([, key]) => key)].map(([key, parts]) => {
      const [table = '', , , database = '', parent = ''] = parts[0] ?? [];
      const isSet = parts.map((part) => `c.${quoted(part[2])} IS NOT NULL`).join(' AND ');
      const matches = parts
        .map((part) => `p.${quoted(part[5])} = c.${quoted(part[2])}`)
        .join(' AND ');
      return `SELECT JSON_QUOTE(${literal(`${key} of ${source}.${table}`)}) FROM ${qualified(staging, table)} c
        WHERE ${isSet} AND NOT EXISTS (SELECT 1 FROM ${qualified(database, parent)} p WHERE ${matches}) LIMIT 1`;
    });
    const [violated] = await root<string>(...queries);
    if (violated === undefined) continue;
    throw new Refusal(
      `A row violates the foreign key ${violated}. Add its parent row. To import rows without ` +
        'parents, begin the file with SET foreign_key_checks = 0; that also turns off cascades.',
    );
  }
}
