import { literal, literals } from '../../common/sql/quote.ts';
import type { Root } from '../import/cluster.ts';
import { violatedKeys } from '../import/verify.ts';

/* Finds what restored tables and objects refer to, but the running cluster no longer has. */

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

const OBJECTS = { views: 'table', routines: 'routine', triggers: 'trigger', events: 'event' };

/** Finds the definers of a database's stored objects that have no account. */
export const missingDefiners = (root: Root, database: string): Promise<readonly string[]> =>
  root<string>(
    ...Object.entries(OBJECTS).map(
      ([view, prefix]) => `SELECT DISTINCT JSON_QUOTE(definer) FROM information_schema.${view}
        WHERE ${prefix}_schema = ${literal(database)}
          AND BINARY definer NOT IN (SELECT BINARY CONCAT(user, '@', host) FROM mysql.user)`,
    ),
  );
