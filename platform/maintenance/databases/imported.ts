import { quoted } from '../../../common/sql/quote.ts';
import type { Query } from './primary.ts';

/*
 * Reads the stored objects that are still owned by the locked definer account of `holdfast import`.
 */

export interface ImportedObject {
  readonly type: 'VIEW' | 'FUNCTION' | 'PROCEDURE' | 'TRIGGER' | 'EVENT';
  readonly name: string;
  /** For a trigger, its table. For a scheduled event, its ON COMPLETION setting. */
  readonly detail: string;
}

/**
 * The statement that creates a stored object, with the `sql_mode` and collation that MySQL saved
 * for that object.
 */
export interface Definition {
  readonly sql: string;
  readonly mode: string;
  readonly collation: string;
}

const CATALOG = [
  "'VIEW' AS type, table_name AS name, '' AS detail FROM information_schema.views WHERE table_schema",
  "routine_type AS type, routine_name AS name, '' AS detail FROM information_schema.routines WHERE routine_schema",
  "'TRIGGER' AS type, trigger_name AS name, event_object_table AS detail FROM information_schema.triggers WHERE trigger_schema",
  "'EVENT' AS type, event_name AS name, on_completion AS detail FROM information_schema.events WHERE event_schema",
];

/** Lists the objects in a database that are still owned by an import's definer account. */
export async function importedObjects(
  query: Query,
  database: string,
): Promise<readonly ImportedObject[]> {
  const all: ImportedObject[] = [];
  for (const part of CATALOG)
    all.push(
      ...(await query<ImportedObject>(
        `SELECT ${part} = ? AND definer REGEXP '^holdfast_definer_'`,
        [database],
      )),
    );
  return all;
}

/**
 * Reads the definition of an object in the current database.
 * @returns undefined if the definition cannot be resent as UTF-8 without changing it
 */
export async function definitionOf(
  query: Query,
  { type, name }: ImportedObject,
): Promise<Definition | undefined> {
  const [row = {}] = await query<Record<string, string>>(`SHOW CREATE ${type} ${quoted(name)}`);
  const [, sql = ''] = Object.entries(row).find(([key]) => /^(?:Create |SQL )/.test(key)) ?? [];
  const {
    sql_mode: mode = '',
    collation_connection: collation = '',
    character_set_client: charset = '',
  } = row;
  const isConverted = !charset.startsWith('utf8') && /\P{ASCII}/u.test(sql);
  const hasIntroducer = /\b(?:_\w+\s*|n)['"]/i.test(sql);
  if (sql.includes('\uFFFD') || (isConverted && (hasIntroducer || type === 'EVENT')))
    return undefined;
  return { sql, mode, collation };
}

/** Returns the trigger that fires right after the named trigger in the current database. */
export async function nextTrigger(query: Query, name: string): Promise<string | undefined> {
  const [next] = await query<{ name: string }>(
    `SELECT b.trigger_name AS name FROM information_schema.triggers a JOIN information_schema.triggers b
      USING (trigger_schema, event_object_table, event_manipulation, action_timing)
      WHERE trigger_schema = DATABASE() AND a.trigger_name = ? AND b.action_order > a.action_order
      ORDER BY b.action_order LIMIT 1`,
    [name],
  );
  return next?.name;
}

/**
 * Whether an application account has routine-level privileges on the object. Dropping the object
 * would revoke those privileges.
 */
export async function hasOwnGrants(query: Query, { type, name }: ImportedObject): Promise<boolean> {
  const grants = await query(
    `SELECT 1 FROM mysql.procs_priv WHERE Db = DATABASE() AND Routine_name = ? AND Routine_type = ?
      AND User NOT REGEXP '^holdfast_'`,
    [name, type],
  );
  return grants.length > 0;
}
