/* Sanitizes text for `/status`, which needs no authentication and is printed in terminals. */

/**
 * Makes a user-chosen name safe to print: replaces control and formatting characters with `?`, and
 * truncates it.
 */
export const printable = (text: string, longest = 130): string =>
  text.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, '?').slice(0, longest);

const KEYWORDS = new Set(
  `ALTER ANALYZE BACKUP CALL CHECK CHECKSUM COMMIT CREATE DATABASE DELETE DO
  DROP EVENT FLUSH FOR FULLTEXT FUNCTION GLOBAL INDEX INSERT INSTANCE LOAD LOCK OPTIMIZE PROCEDURE
  READ RENAME REPAIR REPLACE ROLLBACK SCHEMA SELECT SET SPATIAL TABLE TABLES TRIGGER TRUNCATE UNIQUE
  UPDATE VIEW WITH XA`.split(/\s+/),
);

/**
 * Returns only the leading keywords of a statement, such as `ALTER TABLE`, because the rest may
 * contain secrets.
 * @returns null if the statement does not begin with a known keyword
 */
export function statementKind(sql: string | null): string | null {
  const words = (sql ?? '')
    .replaceAll(/\/\*!\d*|\/\*.*?\*\//gs, ' ')
    .trim()
    .toUpperCase()
    .split(/[\s;]+/);
  const end = words.findIndex((word) => !KEYWORDS.has(word));
  return end === 0 ? null : words.slice(0, end === -1 ? undefined : end).join(' ');
}

/** Formats a count with its noun, such as `1 row` or `30,000 rows`. */
export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

/**
 * Formats a holdfast command for a message to the administrator, with a note on how to run it on
 * Kubernetes.
 */
export const command = (words: string): string =>
  `npx holdfast ${words} (on Kubernetes with --target kubernetes)`;
