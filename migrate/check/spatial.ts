import { literals, qualified, quoted } from '../../common/sql/quote.ts';
import { type Finding, warning } from './finding.ts';
import { addingKey } from './remedies.ts';
import { ignoreMissing, type Schema } from './subject.ts';

type Part = Readonly<
  Record<'Key_name' | 'Index_type' | 'Visible', string> & { Column_name: string | null }
>;

/**
 * Finds the tables on which MySQL cannot apply an update or a delete. Without a primary key, it searches
 * for the row by the first index that it considers usable, and a SPATIAL one never finds it.
 */
export async function spatialSearches({ source, databases }: Schema): Promise<readonly Finding[]> {
  // MySQL does not use a SPATIAL index on a column without an SRID.
  const columns = await source.query<Record<'db' | 'owner' | 'name', string>>(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS owner, COLUMN_NAME AS name FROM information_schema.COLUMNS
      WHERE TABLE_SCHEMA IN ${literals(databases)} AND SRS_ID IS NOT NULL`,
  );
  const findings: Finding[] = [];
  for (const [table, own] of Map.groupBy(columns, ({ db, owner }) => qualified(db, owner))) {
    const parts = await source.query<Part>(`SHOW INDEX FROM ${table}`).catch(ignoreMissing);
    const isUsable = (index: readonly Part[]): boolean =>
      index.every(({ Visible, Index_type: type, Column_name: column }) =>
        type === 'SPATIAL'
          ? Visible === 'YES' && own.some(({ name }) => name === column)
          : Visible === 'YES' && type !== 'FULLTEXT' && column !== null,
      );
    const indexes = Map.groupBy(parts ?? [], (part) => part.Key_name);
    const [first] = indexes.values().find(isUsable) ?? [];
    if (first?.Index_type !== 'SPATIAL') continue;
    findings.push(
      warning(
        `The table ${table} has no primary key, so MySQL searches by its SPATIAL index ${quoted(first.Key_name)}, and an update or a delete stops the migration.`,
        addingKey(table),
      ),
    );
  }
  return findings;
}
