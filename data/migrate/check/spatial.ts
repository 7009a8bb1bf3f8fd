import {
  type IndexPart,
  IS_SPECIAL,
  spatialSearchIndex,
} from '../../../common/mysql/spatial-search.ts';
import { literals, qualified, quoted } from '../../../common/sql/quote.ts';
import { type Finding, warning } from './finding.ts';
import { addingKey } from './remedies.ts';
import { ignoreMissing, type Schema } from './subject.ts';

/** Finds the tables on which MySQL cannot apply an update or a delete. */
export async function spatialSearches({ source, databases }: Schema): Promise<readonly Finding[]> {
  const columns = await source.query<Record<'db' | 'owner' | 'name' | 'extra', string>>(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS owner, COLUMN_NAME AS name, EXTRA AS extra FROM information_schema.COLUMNS
      WHERE TABLE_SCHEMA IN ${literals(databases)} AND ${IS_SPECIAL}`,
  );
  const findings: Finding[] = [];
  for (const [table, own] of Map.groupBy(columns, ({ db, owner }) => qualified(db, owner))) {
    if (own.every(({ extra }) => extra.includes('VIRTUAL'))) continue;
    const parts = await source.query<IndexPart>(`SHOW INDEX FROM ${table}`).catch(ignoreMissing);
    const index = spatialSearchIndex(parts ?? [], own);
    if (index === undefined) continue;
    findings.push(
      warning(
        `The table ${table} has no primary key, so MySQL searches by its SPATIAL index ${quoted(index)}, and an update or a delete stops the migration.`,
        addingKey(table),
      ),
    );
  }
  return findings;
}
