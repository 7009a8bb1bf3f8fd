import type { Reader } from '../../common/servers/mysql/columns.ts';
import { literal, quoted } from '../../common/sql/quote.ts';
import type { ListedTable } from './listing.ts';

/** Part of a table, as SQL conditions. */
export interface Range {
  /** Undefined for the whole table. */
  readonly rows: string | undefined;
  /** The rows that follow; undefined at the end of the table. */
  readonly rest: string | undefined;
}

/** A column of the primary key, and how its value is carried from one statement to the next. */
interface KeyPart {
  readonly column: string;
  readonly read: string;
  readonly literal: (value: string) => string;
  /** The column is an integer, and the whole key. */
  readonly isSerial?: boolean;
}

/** @returns undefined for a part whose order in the index no condition can follow */
function keyPartOf(row: Readonly<Record<string, unknown>>): KeyPart | undefined {
  const column = quoted(String(row['name']));
  const [type, read] = [String(row['type']), `CAST(${column} AS CHAR)`];
  if (row['direction'] !== 'A' || row['prefix'] !== null) return undefined;
  if (/^([a-z]*int|decimal)$/.test(type)) return { column, read, literal: (digits) => digits };
  if (/^(date|datetime|timestamp|time)$/.test(type))
    return { column, read, literal: (text) => `'${text}'` };
  if (!/^(var)?(char|binary)$/.test(type)) return undefined;
  const charset = String(row['charset']);
  return { column, read: `HEX(${column})`, literal: (hex) => `_${charset} x'${hex}'` };
}

/** The leading columns of the primary key by which the table can be divided. */
async function keyOf(reader: Reader, { database, name }: ListedTable): Promise<readonly KeyPart[]> {
  const ofTable = `TABLE_SCHEMA = ${literal(database)} AND TABLE_NAME = ${literal(name)}`;
  const rows = await reader.query(`SELECT COLUMN_NAME AS name, direction, prefix, type, charset
    FROM (SELECT COLUMN_NAME, SEQ_IN_INDEX, COLLATION AS direction, SUB_PART AS prefix
      FROM information_schema.STATISTICS WHERE ${ofTable} AND INDEX_NAME = 'PRIMARY') AS parts
    JOIN (SELECT COLUMN_NAME, CONVERT(DATA_TYPE, CHAR) AS type,
        IFNULL(CHARACTER_SET_NAME, 'binary') AS charset
      FROM information_schema.COLUMNS WHERE ${ofTable}) AS types USING (COLUMN_NAME)
    ORDER BY SEQ_IN_INDEX`);
  const parts = rows.map(keyPartOf);
  const [first] = parts;
  if (first && rows.length === 1 && String(rows[0]?.['type']).endsWith('int'))
    return [{ ...first, isSerial: true }];
  const end = parts.indexOf(undefined);
  return parts.slice(0, end < 0 ? undefined : end).filter((part) => part !== undefined);
}

/** MySQL does not use an index for `(a, b) > (1, 2)`. */
function greaterThan([part, ...parts]: readonly KeyPart[], values: readonly unknown[]): string {
  if (part === undefined) return 'FALSE';
  const value = part.literal(String(values[0]));
  const tie = `${part.column} = ${value} AND ${greaterThan(parts, values.slice(1))}`;
  return `(${part.column} > ${value} OR ${tie})`;
}

interface Next {
  /** The `rest` of the previous range. */
  readonly from: string | undefined;
  readonly size: number;
  /** Assumes that an integer key has few gaps, and spares counting the rows. */
  readonly isDense: boolean;
}

/**
 * Finds the range of about the next `size` rows, or fewer. Consecutive ranges use one condition and
 * its negation, so they cover every row on every member, whatever that condition selects.
 */
export async function nextRange(
  reader: Reader,
  table: ListedTable,
  { from, size, isDense }: Next,
): Promise<Range> {
  // Most tables are small, and reading them costs less than looking up their key.
  const more = `SELECT 1 FROM ${table.path} LIMIT ${size}, 1`;
  const isSmall = from === undefined && (await reader.query(more)).length === 0;
  const key = isSmall ? [] : await keyOf(reader, table);
  if (key.length === 0) return { rows: from, rest: undefined };
  const columns = key.map(({ column }) => column).join();
  const adds = isDense && key[0]?.isSerial === true;
  const [found] = await reader.query(`SELECT JSON_ARRAY(${key.map(({ read }) => read).join()}) AS k
    FROM (SELECT ${columns} FROM ${table.path} FORCE INDEX (PRIMARY) WHERE ${from ?? 'TRUE'}
      ORDER BY ${columns} LIMIT ${adds ? 0 : size}, 1) AS boundary`);
  const values = found?.['k'] as readonly string[] | undefined;
  const last = adds ? values?.map((first) => BigInt(first) + BigInt(size)) : values;
  const rest = last && greaterThan(key, last);
  if (rest === undefined || rest === from) return { rows: from, rest: undefined };
  return { rows: `${from ?? 'TRUE'} AND NOT ${rest}`, rest };
}
