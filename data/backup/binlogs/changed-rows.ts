import { eventsIn } from '../../../common/binlog/file-events.ts';
import { EVENT } from '../../../common/binlog/format.ts';
import type { Transaction } from '../../../common/binlog/reader.ts';
import { tableIdIn, tableNameIn } from '../../../common/binlog/table-map.ts';

const VERBS: Readonly<Record<number, string>> = {
  [EVENT.delete]: 'DELETE',
  [EVENT.update]: 'UPDATE',
  [EVENT.partialUpdate]: 'UPDATE',
};

/**
 * Measures the rows that a transaction deleted or updated.
 * @returns uncompressed bytes by operation and table, such as `DELETE shop.orders`
 */
export async function changedRows(
  path: string,
  transaction: Transaction,
): Promise<ReadonlyMap<string, number>> {
  const tables = new Map<number, string>();
  const changed = new Map<string, number>();
  for await (const { type, length, head } of eventsIn(path, transaction.payload ?? transaction)) {
    if (type === EVENT.tableMap) tables.set(tableIdIn(head), tableNameIn(head).join('.'));
    const verb = VERBS[type];
    if (verb === undefined) continue;
    const what = `${verb} ${tables.get(tableIdIn(head)) ?? '?'}`;
    changed.set(what, (changed.get(what) ?? 0) + length);
  }
  return changed;
}
