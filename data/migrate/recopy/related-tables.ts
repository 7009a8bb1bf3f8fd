import { literals } from '../../../common/sql/quote.ts';
import type { MigrationSession } from '../session.ts';

/**
 * Returns the names, and those of all tables that foreign keys lead to from there. Names are in
 * lowercase and without a database, which can only include too many tables.
 */
export async function withRelatives(
  session: MigrationSession,
  databases: readonly string[],
  names: readonly string[],
  toward: 'child' | 'parent',
): Promise<readonly string[]> {
  const keys = await session.query<Record<'child' | 'parent', string>>(`SELECT TABLE_NAME AS child,
      REFERENCED_TABLE_NAME AS parent FROM information_schema.REFERENTIAL_CONSTRAINTS
    WHERE CONSTRAINT_SCHEMA IN ${literals(databases)}`);
  const leaving = Map.groupBy(keys, (key) =>
    key[toward === 'child' ? 'parent' : 'child'].toLowerCase(),
  );
  const found = new Set(names.map((name) => name.toLowerCase()));
  for (const name of found)
    for (const key of leaving.get(name) ?? []) found.add(key[toward].toLowerCase());
  return [...found];
}
