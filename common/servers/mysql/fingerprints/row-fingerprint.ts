import { hash } from 'node:crypto';
import { qualified } from '../../../sql/quote.ts';
import { type Column, columnsOf, exactValue, type Reader, type TableName } from '../columns.ts';

/*
 * The logical comparison of tables, which backups, migrations and the operator share. Two tables
 * have the same fingerprint if a client reads the same rows from them, in any order. CHECKSUM TABLE
 * is unsuitable, because it depends on indexes and on the storage format.
 */

/** Makes the result independent of the session's settings. */
const SETTINGS = [
  "time_zone = '+00:00'",
  "sql_mode = 'ALLOW_INVALID_DATES'",
  'group_concat_max_len = 4294967295',
  'max_execution_time = 0',
  'sql_big_selects = ON',
  'sql_select_limit = 1',
]
  .map((setting) => `SET_VAR(${setting})`)
  .join(' ');

/** Stands for NULL. It is larger than any CRC. */
const NULL_CRC = 2 ** 32;
/** Reading the types in a document wraps it in two arrays, and MySQL allows 100 levels. */
const DEEPEST_TYPED_JSON = 98;

interface Scope {
  /** A condition on the primary key. Default: all rows. */
  readonly range?: string | undefined;
  /**
   * Also covers the types inside JSON documents, which their text does not show. Only a copy through
   * SQL can lose them, and reading them takes over a hundred times a document's size in memory.
   */
  readonly hasJsonTypes?: boolean;
}

/** The expressions that are hashed, each by itself, so that no row can exceed `max_allowed_packet`. */
function valuesOf(column: Column, hasJsonTypes: boolean): readonly string[] {
  const [value = '', ...details] = exactValue(column);
  if (column.type === 'vector') return [`CAST(${value} AS BINARY)`];
  if (column.type !== 'json') return [value, ...details];
  const types = `IF(JSON_DEPTH(${value}) > ${DEEPEST_TYPED_JSON}, NULL, ${details.join()})`;
  return hasJsonTypes ? [value, types] : [value];
}

/** Expressions of 32 bits. A small integer stands for itself, which spares its conversion to text. */
const crcsOf = (column: Column, hasJsonTypes: boolean): readonly string[] =>
  valuesOf(column, hasJsonTypes).map((sql) =>
    /^(tiny|small|medium)?int$/.test(column.type) ? `${sql} & ${NULL_CRC - 1}` : `CRC32(${sql})`,
  );

/** Arbitrary numbers of 27 bits, so that the weighted sum of as many CRCs fits into a BIGINT. */
const WEIGHTS = Array.from(
  { length: 16 },
  (_, index) => hash('sha256', String(index), 'buffer').readUInt32BE() >>> 5,
);

/**
 * Combines CRCs into one. Their weighted sum is cheaper than their concatenation. It is hashed again
 * as decimal text, because two rows that have swapped a value would otherwise keep their total.
 */
function combined(crcs: readonly string[]): string {
  const size = WEIGHTS.length;
  if (crcs.length > size) return combined([...crcs.slice(size), combined(crcs.slice(0, size))]);
  return `CRC32(${crcs.map((crc, index) => `${crc} * ${WEIGHTS[index]}`).join(' + ') || '0'})`;
}

/**
 * Builds the query for the `fingerprint` of a table's rows: their number, and the sum of their
 * hashes. It misses a difference about once in 100 million times.
 *
 * Virtual columns store nothing, and are left out. Unlike with XOR, equal rows do not cancel out in
 * a sum.
 */
export function fingerprintQuery(
  { database, name }: TableName,
  columns: readonly Column[],
  { range, hasJsonTypes = false }: Scope,
): string {
  const crcs = columns
    .filter(({ generation }) => generation !== 'VIRTUAL')
    .flatMap((column) => crcsOf(column, hasJsonTypes))
    .map((crc) => `IFNULL(${crc}, ${NULL_CRC})`);
  // A covering secondary index could differ from the rows.
  const rows = range === undefined ? 'USE INDEX ()' : `FORCE INDEX (PRIMARY) WHERE ${range}`;
  return `SELECT /*+ ${SETTINGS} */ CONCAT_WS(' ', COUNT(*), SUM(${combined(crcs)})) AS fingerprint
    FROM ${qualified(database, name)} AS t ${rows}`;
}

export async function rowsFingerprint(
  reader: Reader,
  table: TableName,
  scope: Scope = {},
): Promise<string> {
  const [row] = await reader.query(fingerprintQuery(table, await columnsOf(reader, table), scope));
  return String(row?.['fingerprint']);
}
