import { createHash } from 'node:crypto';
import type { SqlSession } from '../../../testing/sql.ts';

/** Views of information_schema: the column that names the database, and the columns to compare. */
const DEFINITIONS = {
  columns: ['table_schema', 'table_name, column_name, column_type, is_nullable, collation_name'],
  statistics: ['table_schema', 'table_name, index_name, seq_in_index, column_name, non_unique'],
  referential_constraints: ['constraint_schema', 'table_name, constraint_name, delete_rule'],
  triggers: ['trigger_schema', 'trigger_name, event_object_table, action_statement'],
  routines: ['routine_schema', 'routine_name, routine_definition'],
  events: ['event_schema', 'event_name, event_definition'],
};

/** The cluster adds this key to a table that has none. */
const GENERATED_KEY = 'my_row_id';

/**
 * The definitions of a database, and a digest of each table. It shares no code with the verifier,
 * so that the two cannot have the same blind spot.
 */
export async function contentsOf(root: SqlSession, database: string): Promise<readonly string[]> {
  const select = async (sql: string, ...values: string[]): Promise<string[][]> =>
    (await root.query({ sql, values, rowsAsArray: true }))[0] as unknown as string[][];
  await root.query("SET time_zone = '+00:00'");
  const lines: string[] = [];
  for (const [view, [schema, fields]] of Object.entries(DEFINITIONS)) {
    const sql = `SELECT ${fields} FROM information_schema.${view} WHERE ${schema} = ?`;
    for (const row of await select(sql, database))
      if (!row.includes(GENERATED_KEY)) lines.push(`${view}: ${row.join(' ')}`);
  }
  const columns = await select(
    `SELECT table_name, column_name FROM information_schema.columns
      JOIN information_schema.tables USING (table_schema, table_name)
      WHERE table_schema = ? AND table_type = 'BASE TABLE' AND column_name <> ?
      ORDER BY ordinal_position`,
    database,
    GENERATED_KEY,
  );
  for (const [table = '', own] of Map.groupBy(columns, ([name]) => name)) {
    const values = own.map(([, name = '']) => `SHA2(CAST(${root.escapeId(name)} AS BINARY), 224)`);
    const rows = await select(`SELECT ${values.join()} FROM ??.??`, database, table);
    const digest = createHash('sha256').update(rows.map(String).sort().join('\n')).digest('hex');
    lines.push(`${table}: ${rows.length} rows, ${digest}`);
  }
  return lines.sort();
}
