import { quoted } from '../../../common/sql/quote.ts';

/** The database-level privileges, keyed by their column name prefix in the grant tables. */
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

/** Whether a privilege allows writes. EXECUTE does, because a routine can write as its definer. */
export const allowsWrites = (privilege: string): boolean =>
  !/^(?:SELECT|SHOW VIEW|LOCK TABLES|CREATE TEMPORARY|GRANT)/.test(privilege);

/**
 * Whether a privilege can change tables or their rows. Backup accounts need EVENT and TRIGGER to
 * read definitions, but the objects that they could create with these run with their privileges.
 */
export const allowsDataChanges = (privilege: string): boolean =>
  allowsWrites(privilege) && privilege !== 'EVENT' && privilege !== 'TRIGGER';

/**
 * Returns the most specific grant pattern that matches the database, which is the only one that
 * MySQL applies.
 * @param isLiteral whether `partial_revokes` is on, which disables wildcards and escapes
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
    (whole, character: string) => ({ '%': '.*', _: '.' })[whole] ?? RegExp.escape(character),
  );
  return new RegExp(`^${source}$`, 's');
}

const specificity = (pattern: string): number => /(?<!\\)[%_]/.exec(pattern)?.index ?? 128;

/**
 * Formats the ON target of a database-level grant. `_` stays unescaped, as in most existing grants.
 */
export const wholeDatabase = (database: string, isLiteral: boolean): string =>
  `${quoted(isLiteral ? database : database.replaceAll(/[\\%]/g, '\\$&'))}.*`;
