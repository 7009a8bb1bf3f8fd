import type { Row } from '../../common/mysql-client/connections/connections.ts';
import { keyOf } from '../decide/schema/programs.ts';
import type { FragileTable } from '../decide/schema/repeated-updates.ts';
import type { Work } from '../turns.ts';

const idOf = (row: Row): string => JSON.stringify([row['schema'], row['name']]);
const has = (row: Row | undefined, flag: string): boolean => Number(row?.[flag]) === 1;

function keysIn(row: Row | undefined, list: 'blobs' | 'generated'): ReadonlySet<string> {
  if (row === undefined) return new Set();
  const names = JSON.parse(String(row[list])) as readonly (string | null)[];
  return new Set(names.filter((name) => name !== null).map(keyOf));
}

/** Finds the fragile tables in the two lists of tables that `LIST_DEPENDENT_TABLES` returns. */
export function* fragileTablesIn(
  withColumns: readonly Row[],
  withIndexes: readonly Row[],
): Work<readonly FragileTable[]> {
  const columnsOf = new Map(withColumns.map((row) => [idOf(row), row]));
  const indexesOf = new Map(withIndexes.map((row) => [idOf(row), row]));
  const tables: FragileTable[] = [];
  for (const [id, row] of new Map([...columnsOf, ...indexesOf])) {
    yield;
    const [columns, indexes] = [columnsOf.get(id), indexesOf.get(id)];
    const [blobs, generated] = [keysIn(columns, 'blobs'), keysIn(columns, 'generated')];
    const hasFulltext = has(indexes, 'isKeylessFulltext');
    if (!hasFulltext && (blobs.size === 0 || has(columns, 'hasKey'))) continue;
    tables.push({
      schema: String(row['schema']),
      name: String(row['name']),
      feature: 'search',
      columns: hasFulltext || !blobs.isDisjointFrom(generated) ? 'all' : blobs,
      generated,
      hasUnique: has(indexes, 'hasUnique'),
    });
  }
  return tables;
}
