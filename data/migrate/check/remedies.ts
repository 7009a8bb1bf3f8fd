import { literal, quoted } from '../../../common/sql/quote.ts';
import type { MigrationSession } from '../session.ts';

/* Builds the SQL of remedies, which an administrator pastes into a session on the source. */

export const ON_SOURCE = 'Run on the source:';

/** A string literal that is legible if it can be, and means the same in every `sql_mode`. */
export const readable = (text: string): string =>
  /[\\\p{C}]/u.test(text) ? literal(text) : `'${text.replaceAll("'", "''")}'`;

export const persist = (name: string, value: string): string =>
  `SET PERSIST ${name} = ${/^(?:[\d.]+|ON|OFF)$/.test(value) ? value : readable(value)};`;

export const changeOrDrop = (type: string, path: string): readonly string[] => [
  'Change it on the source. If nothing needs it, drop it there:',
  `DROP ${type} ${path};`,
];

export const addingKey = (table: string): readonly string[] => [
  'Add a primary key on the source. This one changes LAST_INSERT_ID(), and suits a source without replicas:',
  `ALTER TABLE ${table} ADD my_row_id BIGINT UNSIGNED AUTO_INCREMENT INVISIBLE PRIMARY KEY;`,
];

/** A column's definition after its name, and the clause that gives its position. */
export async function columnOf(
  source: MigrationSession,
  table: string,
  name: string,
): Promise<Readonly<Record<'definition' | 'position', string>>> {
  const [shown] = await source.query(`SHOW CREATE TABLE ${table}`);
  const columns = [...(shown?.['Create Table'] ?? '').matchAll(/^ {2}((?:`[^`]*`)+) (.*?),?$/gm)];
  const at = columns.findIndex(([, own]) => own === quoted(name));
  return {
    definition: columns[at]?.[2] ?? '',
    position: at > 0 ? `AFTER ${columns[at - 1]?.[1]}` : 'FIRST',
  };
}
