import { literals, qualified } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import type { MigrationSession } from '../session.ts';

/**
 * Finds the tables that differences belong to. Views, routines, events and databases have none.
 * @param sessions one on each side, because an object can be missing on either
 * @param differences as a verification describes them, such as ``trigger `shop`.`audit` ``
 */
export async function tablesWith(
  sessions: readonly MigrationSession[],
  databases: readonly string[],
  differences: readonly string[],
): Promise<readonly Named[]> {
  if (differences.length === 0) return [];
  const objects = new Set(differences.map((text) => text.replace(/^\w+ of /, '')));
  const within = `IN ${literals(databases)}`;
  const queries = {
    table: `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, TABLE_NAME AS owner
      FROM information_schema.TABLES WHERE TABLE_SCHEMA ${within} AND TABLE_TYPE = 'BASE TABLE'`,
    trigger: `SELECT TRIGGER_SCHEMA AS db, TRIGGER_NAME AS name, EVENT_OBJECT_TABLE AS owner
      FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA ${within}`,
    'check constraint': `SELECT TABLE_SCHEMA AS db, CONSTRAINT_NAME AS name, TABLE_NAME AS owner
      FROM information_schema.TABLE_CONSTRAINTS WHERE TABLE_SCHEMA ${within} AND CONSTRAINT_TYPE = 'CHECK'`,
  };
  const tables = new Map<string, Named>();
  for (const session of sessions)
    for (const [kind, sql] of Object.entries(queries)) {
      const rows = await session.query<Record<'db' | 'name' | 'owner', string>>(sql);
      for (const { db, owner } of rows.filter((row) =>
        objects.has(`${kind} ${qualified(row.db, row.name)}`),
      ))
        tables.set(qualified(db, owner), { database: db, name: owner });
    }
  return [...tables.values()];
}
