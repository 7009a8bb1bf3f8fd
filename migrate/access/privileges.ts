import { quoted } from '../../import/names.ts';

/** The privileges that exist for a database, by their names in the grant tables. */
export const PRIVILEGES: Readonly<Record<string, string>> = {
  Select: 'SELECT',
  Insert: 'INSERT',
  Update: 'UPDATE',
  Delete: 'DELETE',
  Create: 'CREATE',
  Drop: 'DROP',
  References: 'REFERENCES',
  Index: 'INDEX',
  Alter: 'ALTER',
  Create_tmp_table: 'CREATE TEMPORARY TABLES',
  Lock_tables: 'LOCK TABLES',
  Create_view: 'CREATE VIEW',
  Show_view: 'SHOW VIEW',
  Create_routine: 'CREATE ROUTINE',
  Alter_routine: 'ALTER ROUTINE',
  Execute: 'EXECUTE',
  Event: 'EVENT',
  Trigger: 'TRIGGER',
  Grant: 'GRANT OPTION',
};

/** EXECUTE counts, because a routine writes with the privileges of its definer. */
export const allowsWrites = (privilege: string): boolean =>
  !/^(?:SELECT|SHOW VIEW|LOCK TABLES|CREATE TEMPORARY|GRANT)/.test(privilege);

/**
 * Of an account's database-level grants, MySQL applies only the most specific one that matches.
 * @param isLiteral `partial_revokes`, which disables wildcards and escapes
 */
export function bestPattern(
  patterns: readonly string[],
  database: string,
  isLiteral: boolean,
): string | undefined {
  if (isLiteral) return patterns.find((pattern) => pattern === database);
  return patterns
    .filter((pattern) => expressionFor(pattern).test(database))
    .toSorted((a, b) => specificity(b) - specificity(a))[0];
}

function expressionFor(pattern: string): RegExp {
  const source = pattern.replaceAll(
    /\\?(.)/gs,
    (whole, character: string) => ({ '%': '.*', _: '.' })[whole] ?? character.replace(/\W/, '\\$&'),
  );
  return new RegExp(`^${source}$`, 's');
}

const specificity = (pattern: string): number => /(?<!\\)[%_]/.exec(pattern)?.index ?? 128;

/** What follows ON in a grant for one database. `_` stays unescaped, as in most existing grants. */
export const wholeDatabase = (database: string, isLiteral: boolean): string =>
  `${quoted(isLiteral ? database : database.replaceAll(/[\\%]/g, '\\$&'))}.*`;
