import { isProtected } from '../../../common/mysql/stored-names.ts';
import { incompatibleObjects, PROGRAMS } from '../../../common/sql/incompatible.ts';
import { qualifiersIn } from '../../../common/sql/qualifiers.ts';
import { literals, qualified } from '../../../common/sql/quote.ts';
import { nameOf, parseName } from '../access/accounts.ts';
import { readEvents } from '../access/events.ts';
import { blocker, type Finding, found, incompatible, warning } from './finding.ts';
import { databasesOn } from './schema.ts';
import type { Inspection, Schema } from './subject.ts';

/** Finds the calls of MD5() and SHA1() that fail. In a stored program, only an execution shows that. */
export const hashes: Inspection = async ({ source, databases, here }) => {
  if (here['version']?.startsWith('8.')) return [];
  const sentences = await incompatibleObjects(
    async (sql) =>
      (await source.query(sql)).flatMap((row) =>
        Object.values(row).map((json): unknown => JSON.parse(json)),
      ),
    `IN ${literals(databases)}`,
  );
  return sentences
    .filter((text) => / calls \w+\(\)/.test(text))
    .map((text) => {
      const at = text.lastIndexOf('. ') + 1;
      return incompatible(text.slice(0, at), text.slice(at + 1));
    });
};

/**
 * Matches qualifiers that must be database names: before a table in a statement, or before a
 * routine call.
 */
const QUALIFIED =
  /\b(?:from|join|into|update|table|call)[\s(]+(`[^`]+`|[\w$]+)\.|(`[^`]+`|\b[\w$]+)\.(?:`[^`]+`|[\w$]+)\(/gi;

export const references = async ({ source, databases }: Schema): Promise<readonly Finding[]> => {
  const others = (await databasesOn(source)).filter(
    (name) => !databases.includes(name) && !isProtected(name),
  );
  const selects = PROGRAMS.map(
    ([
      kind,
      table,
      schema,
      name,
      text,
    ]) => `SELECT CONCAT('${kind} ', ${schema}, '.', ${name}) AS object,
      ${kind === 'routine' ? 'routine_type' : `UPPER('${kind}')`} AS type, ${schema} AS db, ${name} AS own,
      IFNULL(${text}, '') AS text FROM information_schema.${table} WHERE ${schema} IN ${literals(databases)}`,
  );
  const rows = await source.query<Record<'object' | 'type' | 'db' | 'own' | 'text', string>>(
    selects.join(' UNION ALL '),
  );
  return rows.flatMap(({ object, type, db, own, text }) => {
    const remedy = [
      'Add that database to --databases, or change the object. If nothing needs it, run on the source:',
      `DROP ${type} ${qualified(db, own)};`,
    ];
    const possible = qualifiersIn(text);
    const certain = new Set(
      text.matchAll(QUALIFIED).map(([, table, routine]) => (table ?? routine)?.replaceAll('`', '')),
    );
    // Two methods search the object's definition for names of databases that are not migrated: a
    // tokenizer and a regular expression. Report an error if both find a name, and a warning if
    // only one does. The tokenizer alone could miss a name, because information_schema removes the
    // escaping from string literals.
    return others
      .filter((name) => possible.has(name) || certain.has(name))
      .map((name) =>
        possible.has(name) && certain.has(name)
          ? blocker(`The ${object} uses the database ${name}, which is not migrated.`, remedy)
          : warning(`The ${object} may use the database ${name}, which is not migrated.`, remedy),
      );
  });
};

export async function idleEvents({ source, databases }: Schema): Promise<readonly Finding[]> {
  if ((await source.value('SELECT @@global.event_scheduler')) === 'ON') return [];
  const enabled = (await readEvents(source, databases)).filter(
    ({ status }) => status === 'ENABLED',
  );
  return found(
    enabled.length > 0 &&
      blocker(
        "The source's event scheduler is off, so its enabled events would begin to run at the cutover.",
        'Enable event_scheduler, or disable those events on the source:',
        enabled.map(
          ({ name, definer }) =>
            `ALTER DEFINER = ${nameOf(parseName(definer))} EVENT ${name} DISABLE;`,
        ),
      ),
  );
}
