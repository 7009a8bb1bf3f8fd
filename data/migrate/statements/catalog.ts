import { literal, literals } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { bestPattern } from '../access/privileges.ts';
import type { MigrationSession } from '../session.ts';

/*
 * Looks up objects in databases that are not migrated, where the account may have no privileges.
 * PROCESS shows all InnoDB tables and foreign keys, and SHOW_ROUTINE shows all functions.
 */

const exists = async (session: MigrationSession, rows: string): Promise<boolean> =>
  (await session.value(`SELECT 1 FROM information_schema.${rows} LIMIT 1`)) !== undefined;

export const isVisibleTable = (session: MigrationSession, table: Named): Promise<boolean> =>
  exists(
    session,
    `TABLES WHERE TABLE_SCHEMA = ${literal(table.database)} AND TABLE_NAME = ${literal(table.name)}
      AND TABLE_TYPE = 'BASE TABLE'`,
  );

export const isBaseTable = async (session: MigrationSession, table: Named): Promise<boolean> =>
  (await isVisibleTable(session, table)) ||
  exists(
    session,
    `INNODB_TABLES WHERE CAST(NAME AS BINARY) = CONCAT(
      ${[table.database, table.name].map(fileName).join(", '/', ")})`,
  );

/** Encodes a name as InnoDB does. Non-ASCII letters have another encoding, and are not found. */
const fileName = (name: string): string =>
  literal(name.replaceAll(/\W/g, (one) => `@${one.charCodeAt(0).toString(16).padStart(4, '0')}`));

/** Whether a foreign key with CASCADE or SET NULL may reference the table. */
export function hasCascades(session: MigrationSession, table: Named): Promise<boolean> {
  const pattern = [table.database, table.name].map((one) => one.replaceAll(/\W/g, '%')).join('/');
  return exists(
    session,
    `INNODB_FOREIGN WHERE TYPE & 15 AND LOWER(REF_NAME) LIKE ${literal(pattern.toLowerCase())}`,
  );
}

export const hasFunction = (
  session: MigrationSession,
  database: string,
  names: readonly string[],
): Promise<boolean> =>
  exists(
    session,
    `ROUTINES WHERE ROUTINE_TYPE = 'FUNCTION' AND ROUTINE_SCHEMA = ${literal(database)}
      AND ROUTINE_NAME IN ${literals(names)}`,
  );

/** The result is only meaningful if {@link seesTriggers}. */
export const hasTriggers = (session: MigrationSession, table: Named): Promise<boolean> =>
  exists(
    session,
    `TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ${literal(table.database)}
      AND EVENT_OBJECT_TABLE = ${literal(table.name)}`,
  );

const SHOWN_GRANT = /^(GRANT|REVOKE) ([A-Z_, ]+) ON (?:\*|`((?:[^`]|``)*)`)\.\* /;

/** Whether the session has the TRIGGER privilege, without which MySQL hides a database's triggers. */
export async function seesTriggers(session: MigrationSession, database: string): Promise<boolean> {
  const lines = (await session.query('SHOW GRANTS')).map((row) => {
    const [, verb, privileges = '', on] = SHOWN_GRANT.exec(Object.values(row).join()) ?? [];
    return { verb, on: on?.replaceAll('``', '`'), privileges };
  });
  const has = (verb: string, on?: string): boolean =>
    lines.some(
      (line) => line.verb === verb && line.on === on && /\b(?:TRIGGER|ALL)\b/.test(line.privileges),
    );
  const isLiteral = (await session.value('SELECT @@partial_revokes')) === '1';
  const patterns = lines.flatMap(({ on }) => on ?? []);
  const pattern = bestPattern(patterns, database, isLiteral);
  return (
    (has('GRANT') && !has('REVOKE', database)) || (pattern !== undefined && has('GRANT', pattern))
  );
}
