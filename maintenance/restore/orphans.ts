import { literal, literals } from '../../common/sql/quote.ts';
import type { Root } from '../../import/cluster.ts';
import { violatedKeys } from '../../import/verify.ts';

/**
 * Finds the foreign keys of restored tables, or to them, that some row violates. That happens where
 * the other table has changed since the recovery point.
 */
export function brokenKeys(
  root: Root,
  database: string,
  tables: readonly string[],
): Promise<readonly string[]> {
  const isRestored = (prefix: string): string =>
    `(${prefix}table_schema = ${literal(database)} AND ${prefix}table_name IN ${literals(tables)})`;
  // Two tables that were restored together are consistent with each other.
  return violatedKeys(root, `${isRestored('')} <> ${isRestored('referenced_')}`).then((keys) =>
    keys.map(([schema, table, key]) => `${key} of ${schema}.${table}`),
  );
}
