import { escape, escapeId, raw } from 'mysql2';
import { quoted } from '../../sql/quote.ts';
import type { Row } from '../connections/connections.ts';
import { type Returning, toJsonObject } from './once.ts';
import type { Write } from './retry.ts';
import { type Column, valueOf } from './table-key.ts';

/** Describes how to find a newly inserted row in a table without a key. */
export interface KeylessLookup {
  readonly table: string;
  readonly columns: readonly Column[];
  readonly returning: Returning;
  /** Values that the row is expected to have. They only narrow the search. */
  readonly expected: Row;
}

/**
 * Restarts the newly opened transaction under REPEATABLE READ, so that its reads do not see
 * concurrent writes.
 */
const SNAPSHOT = 'ROLLBACK; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION';

/**
 * Builds a WHERE condition from the expected column values, omitting any value that MySQL might
 * round or convert.
 */
function narrowing({ columns, expected }: KeylessLookup): string {
  const conditions = columns.flatMap(({ name, type }) => {
    const value = valueOf(expected, name);
    const isExact =
      typeof value === 'string'
        ? /^\w*(?:char|text)\b/.test(type)
        : Number.isSafeInteger(value) && /^(?:tiny|small|medium|big)?int\b/.test(type);
    return isExact ? [`${quoted(name)} = ${escape(value as string | number)}`] : [];
  });
  return conditions.join(' AND ') || 'TRUE';
}

/**
 * Extends an INSERT into a table without a key, so that the write returns the requested values of
 * the new row, or NULL if that row is not found.
 *
 * The inserted values do not identify the row: an older row may have the same values, and differ
 * only in columns that were filled by defaults. So the SQL computes the XOR of the row hashes
 * before and after the INSERT, in one snapshot. The two results differ by exactly the new row's
 * hash. The reads use `SELECT … INTO`, which takes no locks, unlike a subquery in another
 * statement.
 * @param guard statements that run first, including their final semicolon
 */
export function withKeylessResult(insert: Write, guard: string, lookup: KeylessLookup): Write {
  const { table, columns, returning } = lookup;
  const result = toJsonObject(returning);
  if (Object.keys(returning).length === 0) return { ...insert, sql: guard + insert.sql, result };
  // JSON_ARRAY refuses a VECTOR value, so such columns are hashed as hex.
  const cells = columns
    .map(({ name, type }) => (type.startsWith('vector') ? `HEX(${quoted(name)})` : quoted(name)))
    .join(', ');
  const hash = `CAST(CONV(LEFT(SHA2(JSON_ARRAY(${cells}), 256), 16), 16, 10) AS UNSIGNED)`;
  const rows = `FROM ${escapeId(table)} WHERE ${narrowing(lookup)}`;
  const before = `SELECT BIT_XOR(${hash}) ${rows} INTO @holdfast_before`;
  const after = `SELECT BIT_XOR(${hash}) ${rows} INTO @holdfast_after;
    SELECT (SELECT ${result} ${rows} AND ${hash} = @holdfast_before ^ @holdfast_after LIMIT 1)
      INTO @holdfast_result`;
  return {
    ...insert,
    sql: `${SNAPSHOT}; ${guard}?; ${insert.sql}; ?`,
    values: [raw(before), ...insert.values, raw(after)],
    result: 'CAST(@holdfast_result AS JSON)',
  };
}
