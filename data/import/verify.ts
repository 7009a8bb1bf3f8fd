import { literal, literals, qualified, quoted } from '../../common/sql/quote.ts';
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

type Key = readonly [database: string, table: string, key: string];
type KeyColumn = readonly [
  ...Key,
  column: string,
  parentDatabase: string,
  parent: string,
  parentColumn: string,
];

/**
 * Finds the foreign keys that a row violates. Keys whose parent table is missing are left out.
 * @param condition selects the keys in `information_schema.key_column_usage`
 */
export async function violatedKeys(root: Root, condition: string): Promise<readonly Key[]> {
  const columns =
    await root<KeyColumn>(`SELECT JSON_ARRAY(table_schema, table_name, constraint_name,
      column_name, referenced_table_schema, referenced_table_name, referenced_column_name)
    FROM information_schema.key_column_usage WHERE (${condition})
      AND (referenced_table_schema, referenced_table_name)
        IN (SELECT table_schema, table_name FROM information_schema.tables)`);
  const keys = Map.groupBy(columns, (column) => JSON.stringify(column.slice(0, 3)));
  const queries = [...keys].map(([key, parts]) => {
    const [database = '', table = '', , , parentDatabase = '', parent = ''] = parts[0] ?? [];
    const isSet = parts.map((part) => `c.${quoted(part[3])} IS NOT NULL`).join(' AND ');
    const matches = parts
      .map((part) => `p.${quoted(part[6])} = c.${quoted(part[3])}`)
      .join(' AND ');
    return `SELECT ${literal(key)} FROM ${qualified(database, table)} c WHERE ${isSet}
      AND NOT EXISTS (SELECT 1 FROM ${qualified(parentDatabase, parent)} p WHERE ${matches}) LIMIT 1`;
  });
  return await root<Key>(...queries);
}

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
    const condition = `table_schema = '${staging}' AND table_name IN ${literals([...names])}`;
    const [[, table, key] = []] = await violatedKeys(root, condition);
    if (key === undefined) continue;
    throw new Refusal(
      `A row violates the foreign key ${key} of ${source}.${table}. Add its parent row. To import rows without ` +
        'parents, begin the file with SET foreign_key_checks = 0; that also turns off cascades.',
    );
  }
}
