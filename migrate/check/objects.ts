import { isProtected } from '../../common/mysql/stored-names.ts';
import { incompatibleObjects, PROGRAMS } from '../../common/sql/incompatible.ts';
import { qualifiersIn } from '../../common/sql/qualifiers.ts';
import { literals } from '../../common/sql/quote.ts';
import { readEvents } from '../access/events.ts';
import { blocker, type Finding, found, warning } from './finding.ts';
import { databasesOn } from './schema.ts';
import type { Inspection, Schema } from './subject.ts';

export const removedFeatures: Inspection = async ({ source, databases, here }) => {
  if (here['version']?.startsWith('8.')) return [];
  const sentences = await incompatibleObjects(
    async (sql) =>
      (await source.query(sql)).flatMap((row) =>
        Object.values(row).map((json): unknown => JSON.parse(json)),
      ),
    `IN ${literals(databases)}`,
  );
  return sentences.map((text) => {
    const at = text.lastIndexOf('. ') + 1;
    return blocker(text.slice(0, at), text.slice(at + 1));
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
      IFNULL(${text}, '') AS text FROM information_schema.${table} WHERE ${schema} IN ${literals(databases)}`,
  );
  const rows = await source.query<Record<'object' | 'text', string>>(selects.join(' UNION ALL '));
  const remedy = 'Migrate both databases together, or change the object.';
  return rows.flatMap(({ object, text }) => {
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

export const invalidViews: Inspection = async ({ source, databases }) => {
  const views =
    await source.query(`SELECT table_schema AS db, table_name AS name, table_comment AS comment
    FROM information_schema.tables WHERE table_type = 'VIEW' AND table_schema IN ${literals(databases)}`);
  return views
    .filter(({ comment }) => comment !== 'VIEW')
    .map(({ db, name }) =>
      blocker(
        `The view ${db}.${name} refers to an object that no longer exists.`,
        'Fix or drop it.',
      ),
    );
};

export const idleEvents = async ({ source, databases }: Schema): Promise<readonly Finding[]> =>
  found(
    (await source.value('SELECT @@global.event_scheduler')) !== 'ON' &&
      (await readEvents(source, databases)).some(({ status }) => status === 'ENABLED') &&
      blocker(
        "The source's event scheduler is off, so its enabled events would begin to run at the cutover.",
        'Disable those events, or enable event_scheduler.',
      ),
  );
