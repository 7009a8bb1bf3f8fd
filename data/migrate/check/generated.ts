import { TEXT_TYPE, TO_TIME } from '../../../common/mysql/time-conversions.ts';
import { bytesOf } from '../../../common/sql/latin1.ts';
import { literals, qualified, quoted } from '../../../common/sql/quote.ts';
import { blocker, type Finding } from './finding.ts';
import { columnOf } from './remedies.ts';
import type { Schema } from './subject.ts';

type Row = Readonly<Record<'db' | 'owner' | 'name' | 'type' | 'expression', string>>;

/** Uses of a column that have the same result in every time zone. */
const NEUTRAL = /`[^`]+` is (?:not )?null|unix_timestamp\(`[^`]+`\)|str_to_date\(`[^`]+`/g;
/**
 * Matches functions that use the session or system time zone. The members' system time zone may
 * differ from the source's.
 */
const ZONED = /from_unixtime\(|convert_tz\(.*system/s;

/** Also matches the double-encoded name, because information_schema can UTF-8-encode an expression twice. */
const uses = (expression: string, { name }: Row): boolean =>
  [name, bytesOf(name)].some((one) => expression.toLowerCase().includes(quoted(one).toLowerCase()));

/**
 * Whether the value of a generated column or index expression depends on the time zone.
 * @param columns the table's generated, temporal and text columns
 */
function dependsOnZone({ type, expression }: Row, columns: readonly Row[]): boolean {
  const text = expression.replaceAll(NEUTRAL, '').toLowerCase();
  if (ZONED.test(text) || (type === 'timestamp' && text !== '')) return true;
  const convertsToTime = TO_TIME.test(`${text} as ${type}`);
  return columns.some(
    (column, at) =>
      uses(text, column) &&
      (column.type === 'timestamp' ||
        (convertsToTime && TEXT_TYPE.test(column.type)) ||
        dependsOnZone(column, columns.toSpliced(at, 1))),
  );
}

/** Whether an expression reads a zero or invalid date, for which its value depends on `sql_mode`. */
async function readsInvalidDate(
  source: Schema['source'],
  { db, owner, expression }: Row,
  columns: readonly Row[],
): Promise<boolean> {
  const conditions = columns
    .filter((column) => column.type.startsWith('date') && uses(expression, column))
    .map(({ name }) => quoted(name))
    .map((date) => `LEFT(${date}, 10) <> IFNULL(CONCAT(FROM_DAYS(TO_DAYS(${date}))), '')`);
  if (conditions.length === 0) return false;
  const sql = `SELECT 1 FROM ${qualified(db, owner)} WHERE ${conditions.join(' OR ')} LIMIT 1`;
  return (await source.query(sql)).length > 0;
}

const CAUSES = {
  zone: "is computed in each writer's time zone, and the migration would compute it in UTC",
  mode: "has a zero or invalid date, whose entry depends on its writer's sql_mode",
} as const;

type Inexact = Readonly<Record<'kind' | 'table' | 'name' | 'cause', string>>;

/** Finds the indexes and the stored generated columns whose values depend on their writers' settings. */
async function inexactValues({ source, databases }: Schema): Promise<readonly Inexact[]> {
  const from = (view: string): string => `TABLE_SCHEMA AS db, TABLE_NAME AS owner
    FROM information_schema.${view} WHERE TABLE_SCHEMA IN ${literals(databases)}`;
  const columns = await source.query<Row & { readonly extra: string }>(
    `SELECT COLUMN_NAME AS name, DATA_TYPE AS type, GENERATION_EXPRESSION AS expression, EXTRA AS extra,
      ${from('COLUMNS')} AND (DATA_TYPE REGEXP 'date|timestamp|${TEXT_TYPE.source}' OR GENERATION_EXPRESSION <> '')`,
  );
  const indexes = await source.query<Row & { readonly part: string | null }>(
    `SELECT INDEX_NAME AS name, '' AS type, IFNULL(EXPRESSION, '') AS expression, COLUMN_NAME AS part,
      ${from('STATISTICS')}`,
  );
  const tables = Map.groupBy(columns, ({ db, owner }) => qualified(db, owner));
  const stored = columns.filter(({ extra }) => extra.includes('STORED'));
  const found: Inexact[] = [];
  for (const row of [...indexes, ...stored]) {
    const table = qualified(row.db, row.owner);
    const own = tables.get(table) ?? [];
    const isIndex = 'part' in row;
    const value = own.find(({ name }) => isIndex && name === row.part) ?? row;
    const one = { kind: isIndex ? 'index' : 'column', table, name: row.name };
    if (dependsOnZone(value, own)) found.push({ ...one, cause: CAUSES.zone });
    // Verification compares stored columns, but no index entries.
    else if (isIndex && (await readsInvalidDate(source, value, own)))
      found.push({ ...one, cause: CAUSES.mode });
  }
  // An index has a row for each of its parts.
  return [...new Map(found.map((one) => [JSON.stringify(one), one])).values()];
}

/**
 * Reports stored generated columns and indexes that depend on the time zone. MySQL computes a value
 * such as DATE(timestamp) in the writing session's time zone, even when applying a row event. The
 * migration writes in UTC, so index lookups on the copy can miss rows, although both servers have
 * identical rows. A source that runs in UTC is affected too, because any session can set its own
 * time zone.
 */
export async function generatedValues(schema: Schema): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const { kind, table, name, cause } of await inexactValues(schema)) {
    const problem = `The ${kind} ${quoted(name)} of ${table} ${cause}.`;
    const drop = `ALTER TABLE ${table} DROP ${kind.toUpperCase()} ${quoted(name)}`;
    if (kind === 'index') {
      findings.push(
        blocker(problem, 'Drop it on the source until the migration has ended:', `${drop};`),
      );
      continue;
    }
    const { definition, position } = await columnOf(schema.source, table, name);
    findings.push(
      blocker(
        problem,
        'Recreate it on the source as VIRTUAL until the migration has ended:',
        `${drop}, ADD ${quoted(name)} ${definition.replace(') STORED', ') VIRTUAL')} ${position};`,
      ),
    );
  }
  return findings;
}
