import { literal, quoted } from '../../sql/quote.ts';

/** A session on any MySQL server. */
export interface Reader {
  readonly query: (sql: string) => Promise<readonly Readonly<Record<string, unknown>>[]>;
}

export interface TableName {
  readonly database: string;
  readonly name: string;
}

export interface Column {
  readonly name: string;
  /** The data type without length or attributes, such as `varchar`. */
  readonly type: string;
  readonly generation: 'VIRTUAL' | 'STORED' | null;
  /** `IMPLICIT` if it is NOT NULL and has no default, so that MySQL uses its type's zero value. */
  readonly fallback?: 'IMPLICIT' | null;
}

/** Lists a table's columns, including invisible ones. The list is empty if there is no such table. */
export async function columnsOf(reader: Reader, table: TableName): Promise<readonly Column[]> {
  const rows = await reader.query(`SELECT COLUMN_NAME AS name, CONVERT(DATA_TYPE, CHAR) AS type,
      REGEXP_SUBSTR(EXTRA, 'VIRTUAL|STORED') AS generation,
      IF(IS_NULLABLE = 'NO' AND COLUMN_DEFAULT IS NULL, 'IMPLICIT', NULL) AS fallback FROM information_schema.COLUMNS
    WHERE TABLE_SCHEMA = ${literal(table.database)} AND TABLE_NAME = ${literal(table.name)}
    ORDER BY ORDINAL_POSITION`);
  return rows as readonly unknown[] as readonly Column[];
}

/**
 * An SQL expression that returns a type code for each value in a JSON document: the root, then all
 * object members, then all array elements. The codes are needed because JSON text does not
 * distinguish a DECIMAL from a DOUBLE, or a DATE from a string.
 */
const jsonTypes = (name: string): string => `(SELECT GROUP_CONCAT(CASE JSON_TYPE(node.v)
    WHEN 'INTEGER' THEN 'i' WHEN 'UNSIGNED INTEGER' THEN 'u' WHEN 'DOUBLE' THEN 'f'
    WHEN 'DECIMAL' THEN 'n' WHEN 'DATE' THEN 'd' WHEN 'TIME' THEN 't' WHEN 'DATETIME' THEN 's'
    WHEN 'TIMESTAMP' THEN 'z' WHEN 'BLOB' THEN 'b' WHEN 'BIT' THEN 'b' WHEN 'OPAQUE' THEN 'b'
    ELSE '-' END ORDER BY node.i SEPARATOR '')
  FROM JSON_TABLE(JSON_ARRAY(JSON_ARRAY(${name}), JSON_EXTRACT(${name}, '$**.*'),
    JSON_EXTRACT(${name}, '$**[*]')), '$[*][*]' COLUMNS (i FOR ORDINALITY, v JSON PATH '$')) AS node)`;

/**
 * Returns SQL expressions that together read a column losslessly. The table must have the alias
 * `t`.
 */
export function exactValue({ name, type }: Column): readonly string[] {
  const column = `t.${quoted(name)}`;
  switch (type) {
    // Multiply to get a DOUBLE, because MySQL prints only six digits of a FLOAT.
    case 'float':
    case 'double':
      return [`${column} * 1e0`];
    // Also read the numeric value. As text, the ENUM error value (index 0) cannot be told from a
    // valid empty string.
    case 'enum':
    case 'set':
      return [`CAST(${column} AS UNSIGNED)`, column];
    case 'json':
      return [column, jsonTypes(column)];
    default:
      return [column];
  }
}
