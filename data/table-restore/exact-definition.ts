import { type Edit, edited, findWords } from '../../common/sql/dump-tokens.ts';
import { bytesOf, textOf } from '../../common/sql/latin1.ts';
import { literal } from '../../common/sql/quote.ts';
import { floatDefault } from '../migrate/copy/float-default.ts';
import type { SchemaObject } from '../migrate/copy/objects.ts';
import type { MigrationSession } from '../migrate/session.ts';
import { inParentheses, isColumn, type Item, readDefinition, spanOf } from './definition.ts';

/* Repairs what SHOW CREATE prints inexactly. */

const PROBE = 'holdfast_probe';

/** MySQL prints `?` for each character of an ENUM or SET label that utf8mb3 lacks. */
async function exactLabels(
  reader: MigrationSession,
  table: SchemaObject,
  column: Item,
): Promise<readonly Edit[]> {
  const labels = inParentheses(column).filter(({ word }) => word === '');
  if (!labels.some(({ text }) => text.includes('?'))) return [];
  const numberOf = (at: number): bigint =>
    column[1]?.word === 'SET' ? 1n << BigInt(at) : BigInt(at + 1);
  // The UNION drops the column's default, which may read other columns.
  await reader.query(
    `CREATE TEMPORARY TABLE ${PROBE} (SELECT ${textOf(column[0]?.text ?? '')} AS v FROM ${table.path} LIMIT 0) UNION ALL SELECT NULL LIMIT 0`,
  );
  await reader.query(
    `INSERT INTO ${PROBE} (v) VALUES ${labels.map((_, at) => `(${numberOf(at)})`).join()}`,
  );
  const rows = await reader.query<{ hex: string }>(
    `SELECT HEX(CONCAT(v)) AS hex FROM ${PROBE} ORDER BY CAST(v AS UNSIGNED)`,
  );
  await reader.query(`DROP TEMPORARY TABLE ${PROBE}`);
  return labels.map(({ start, end }, at) => ({ start, end, text: `x'${rows[at]?.hex}'` }));
}

/** MySQL prints only six digits of a FLOAT's default. */
async function exactDefault(
  reader: MigrationSession,
  table: SchemaObject,
  column: Item,
): Promise<readonly Edit[]> {
  const at = findWords(column, 'DEFAULT');
  const shown = column[at + 1];
  if (at === -1 || shown?.word !== '') return [];
  const exact = await floatDefault(reader, table.path, textOf(column[0]?.text ?? ''));
  return [{ ...spanOf([shown]), text: `'${exact}'` }];
}

/** @returns the table's CREATE statement, as latin1 */
export async function exactDefinition(
  reader: MigrationSession,
  table: SchemaObject,
): Promise<string> {
  const edits: Edit[] = [];
  for (const column of readDefinition(table.sql).items.filter(isColumn)) {
    const type = column[1]?.word;
    if (type === 'ENUM' || type === 'SET')
      edits.push(...(await exactLabels(reader, table, column)));
    if (type === 'FLOAT') edits.push(...(await exactDefault(reader, table, column)));
  }
  return edited(table.sql, edits);
}

/** SHOW CREATE VIEW drops non-ASCII text if the view's creator had the character set `binary`. */
export async function exactView(reader: MigrationSession, view: SchemaObject): Promise<string> {
  if (!view.settings.includes(`character_set_client = ${literal('binary')}`)) return view.sql;
  const query = await reader.value(`SELECT VIEW_DEFINITION FROM information_schema.VIEWS
    WHERE TABLE_SCHEMA = ${literal(view.database)} AND TABLE_NAME = ${literal(view.name)}`);
  const start = readDefinition(view.sql).tokens.find(({ word }) => word === 'AS')?.end;
  const option = / WITH \w+ CHECK OPTION$/.exec(view.sql)?.[0] ?? '';
  return `${view.sql.slice(0, start)} ${bytesOf(query ?? '')}${option}`;
}
