import { type Connection, escape, escapeId } from 'mysql2/promise';

/**
 * For each information_schema table: the column that holds the database name, and the columns to
 * compare.
 */
const CATALOG = {
  schemata: ['schema_name', 'default_collation_name'],
  tables: ['table_schema', 'table_name, engine, table_collation'],
  columns: [
    'table_schema',
    'table_name, ordinal_position, column_name, column_type, collation_name, is_nullable, column_default, extra, column_comment',
  ],
  statistics: ['table_schema', 'table_name, index_name, seq_in_index, column_name, non_unique'],
  partitions: ['table_schema', 'table_name, partition_name, partition_description'],
  referential_constraints: [
    'constraint_schema',
    'table_name, constraint_name, referenced_table_name, update_rule, delete_rule',
  ],
  check_constraints: ['constraint_schema', 'constraint_name'],
  views: ['table_schema', 'table_name, definer, security_type, check_option'],
  routines: [
    'routine_schema',
    'routine_name, routine_definition, definer, sql_mode, collation_connection',
  ],
  triggers: [
    'trigger_schema',
    'trigger_name, event_object_table, action_order, action_statement, definer, sql_mode',
  ],
  events: [
    'event_schema',
    'event_name, event_definition, definer, execute_at, starts, interval_value, on_completion, event_comment',
  ],
};

/**
 * Returns a database's definitions and rows as sorted lines, so that tests can compare two servers
 * without relying on the code of `migrate verify`.
 */
export async function contentOf(root: Connection, database: string): Promise<readonly string[]> {
  const select = async (sql: string): Promise<string[][]> =>
    (await root.query({ sql, rowsAsArray: true, dateStrings: true }))[0] as string[][];
  await root.query("SET time_zone = '+00:00'");
  const found = new Map<string, string[][]>();
  for (const [table, [schema, columns]] of Object.entries(CATALOG))
    found.set(
      table,
      await select(
        `SELECT ${columns} FROM information_schema.${table} WHERE ${schema} = ${escape(database)}`,
      ),
    );
  for (const [table = '', engine] of found.get('tables') ?? []) {
    if (engine === null) continue;
    const values = (found.get('columns') ?? [])
      .filter(([owner]) => owner === table)
      .toSorted((one, other) => Number(one[1]) - Number(other[1]))
      // Convert FLOAT to DOUBLE, because MySQL prints a FLOAT with too few digits.
      .map(
        ([, , name = '', type]) =>
          escapeId(name, true) + (String(type).startsWith('float') ? ' * 1e0' : ''),
      )
      .map((value) => `CAST(${value} AS BINARY)`)
      .map((bytes) => `IF(LENGTH(${bytes}) > 64, SHA2(${bytes}, 224), HEX(${bytes}))`);
    found.set(
      `row of ${table}`,
      await select(
        `SELECT ${values.join()} FROM ${escapeId(database, true)}.${escapeId(table, true)}`,
      ),
    );
  }
  // Strip trailing semicolons. MySQL keeps a semicolon in a stored program's body only if another
  // statement followed in the same query, so equal programs could otherwise differ.
  return [...found]
    .flatMap(([kind, rows]) =>
      rows.map((row) => `${kind}: ${JSON.stringify(row).replaceAll(/ ?;"/g, '"')}`),
    )
    .sort();
}
