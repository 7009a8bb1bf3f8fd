import { escape, escapeId } from 'mysql2';
import { quoted } from '../../sql/quote.ts';
import type { Results, Row } from '../connections/connections.ts';
import { InvalidInput } from '../errors.ts';
import type { Returning } from './once.ts';

export interface Column {
  readonly name: string;
  /** The SQL data type, such as `varchar(20)`. */
  readonly type: string;
}

/** The columns by which a newly inserted row is found again. */
export interface TableKey {
  /** The AUTO_INCREMENT column. */
  readonly generated: string | undefined;
  readonly primary: readonly string[];
  /** All columns of a table that has neither a primary key nor an AUTO_INCREMENT column. */
  readonly keyless: readonly Column[] | undefined;
  /** The default result of an insert into this table. */
  readonly returning: Returning;
}

/**
 * Returns the SQL whose results {@link toTableKey} parses.
 * @param table `table` or `database.table`
 */
export function describeTable(table: string): string {
  const [name, database] = table.split('.').toReversed();
  const schema = database === undefined ? 'DATABASE()' : escape(database);
  const where = `TABLE_SCHEMA = ${schema} AND TABLE_NAME = ${escape(name)}`;
  return `SHOW COLUMNS FROM ${escapeId(table)};
    SELECT 1 FROM information_schema.tables WHERE ${where} AND TABLE_TYPE = 'BASE TABLE'
      AND NOT EXISTS (
        SELECT 1 FROM information_schema.statistics WHERE ${where} AND INDEX_NAME = 'PRIMARY')`;
}

export function toTableKey([columns = [], withoutPrimaryKey = []]: Results['sets']): TableKey {
  const named = (field: string, pattern: RegExp): readonly string[] =>
    columns
      .filter((column) => pattern.test(String(column[field])))
      .map((column) => String(column['Field']));
  const [id] = named('Field', /^id$/i);
  const primary = named('Key', /^PRI$/);
  const [counter] = named('Extra', /auto_increment/);
  const isKeyless = withoutPrimaryKey.length > 0 && counter === undefined;
  // SHOW COLUMNS reports no keys or AUTO_INCREMENT for a view, so assume that its `id` column is
  // generated.
  const generated = counter ?? (primary.length === 0 && !isKeyless ? id : undefined);
  const binary = named('Type', /binary|blob/);
  const sqlOf = (name: string): string =>
    binary.includes(name) ? `HEX(${quoted(name)})` : quoted(name);
  const single = id ?? generated ?? (primary.length === 1 ? primary[0] : undefined);
  const returning =
    single === undefined
      ? Object.fromEntries(primary.map((name) => [name, sqlOf(name)]))
      : { id: sqlOf(single) };
  const keyless = isKeyless
    ? columns.map((column) => ({ name: String(column['Field']), type: String(column['Type']) }))
    : undefined;
  return { generated, primary, keyless, returning };
}

/** Looks up a column case-insensitively. Returns undefined if the value is missing or null. */
export function valueOf(row: Row, column: string): unknown {
  const name = Object.keys(row).find((key) => key.toLowerCase() === column.toLowerCase());
  return name === undefined ? undefined : (row[name] ?? undefined);
}

/** The AUTO_INCREMENT column if MySQL generates its value for this row, otherwise undefined. */
export const generatedColumn = ({ generated }: TableKey, row: Row): string | undefined =>
  generated !== undefined && valueOf(row, generated) === undefined ? generated : undefined;

export const rowNotFound = (table: string): InvalidInput =>
  new InvalidInput(
    `insert() cannot identify its row in ${table}, so nothing was inserted. It needs` +
      ' an AUTO_INCREMENT column, or a primary key that is stored as given. Use write()',
  );

/**
 * An SQL condition that finds the row right after its INSERT.
 * @returns undefined when nothing identifies it
 */
export function whereInserted(key: TableKey, row: Row): string | undefined {
  const generated = generatedColumn(key, row);
  if (generated !== undefined) return `${quoted(generated)} = LAST_INSERT_ID()`;
  const columns = [key.primary, key.generated === undefined ? [] : [key.generated]].find(
    (names) => names.length > 0 && names.every((name) => valueOf(row, name) !== undefined),
  );
  return columns
    ?.map((name) => {
      const cell = valueOf(row, name);
      // Quote numbers as strings. In a numeric comparison, a text column would match '5' and '5th'
      // alike.
      const isNumber =
        name !== key.generated && (typeof cell === 'number' || typeof cell === 'bigint');
      const given = escape(isNumber ? String(cell) : (cell as string), true, 'Z');
      // MySQL also generates an AUTO_INCREMENT value if the row gives 0, so prefer LAST_INSERT_ID()
      // when it is set.
      const value =
        name === key.generated ? `IF(LAST_INSERT_ID(), LAST_INSERT_ID(), ${given})` : given;
      return `${quoted(name)} = ${value}`;
    })
    .join(' AND ');
}
