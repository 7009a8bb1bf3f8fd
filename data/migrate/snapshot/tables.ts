import { literals, qualified } from '../../../common/sql/quote.ts';
import type { MigrationSession } from '../session.ts';

export interface Table {
  readonly database: string;
  readonly name: string;
  /** The quoted and qualified table name, for statements and messages. */
  readonly path: string;
  readonly estimatedBytes: number;
}

/**
 * Lists the tables, smallest first. Reading them in this order finishes most tables early, which
 * leaves fewer unread tables for concurrent DDL to change.
 */
export async function tablesOf(
  session: MigrationSession,
  databases: readonly string[],
): Promise<Table[]> {
  const rows = await session.query<{ db: string; name: string; bytes: string | null }>(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, DATA_LENGTH AS bytes
      FROM information_schema.TABLES
      WHERE TABLE_SCHEMA IN ${literals(databases)} AND TABLE_TYPE = 'BASE TABLE' ORDER BY 3, 1, 2`,
  );
  return rows.map(({ db, name, bytes }) => ({
    database: db,
    name,
    path: qualified(db, name),
    estimatedBytes: Number(bytes),
  }));
}

/**
 * Looks up the InnoDB IDs of a table's partitions. RENAME preserves the IDs, and TRUNCATE changes
 * them.
 */
export type TableIds = (table: Table) => string | undefined;

/**
 * Builds the key for looking up a table's InnoDB IDs. InnoDB encodes special characters in table
 * names, so the key replaces each with `?`. If two tables get the same key, a change to one looks
 * like a change to both, which at worst causes an unnecessary retry.
 */
const keyOf = (name: string): string => name.replaceAll(/\W/g, '?').toLowerCase();

/**
 * Reads the current InnoDB table IDs, even inside a transaction. Use the session that has locked
 * the tables. The query takes metadata locks, so in any other session it would queue behind DDL
 * that is waiting for those tables.
 */
export async function tableIds(session: MigrationSession): Promise<TableIds> {
  const ids = new Map<string, string>();
  const rows = await session.query<{ file: string; id: string }>(
    'SELECT NAME AS file, TABLE_ID AS id FROM information_schema.INNODB_TABLES ORDER BY 2',
  );
  for (const { file, id } of rows) {
    // Normalize InnoDB's encoded name, such as `shop/order@002dline#p#p0`.
    const key = keyOf(file.replaceAll(/@@@|#p#.*/gi, '').replaceAll(/@(?:[\da-f]{4}|..)/g, '?'));
    ids.set(key, `${ids.get(key) ?? ''} ${file}:${id}`);
  }
  return ({ database, name }) => ids.get(keyOf(`${database}/${name}`));
}

const GROUP = { tables: 50, bytes: 8 * 2 ** 20 };

/**
 * Splits the tables into groups that share one {@link tableIds} call, which is slow because it
 * scans the whole data dictionary.
 */
export function* groupsOf(tables: readonly Table[]): Generator<readonly Table[]> {
  let group: Table[] = [];
  for (const table of tables) {
    const bytes = group.reduce((sum, one) => sum + one.estimatedBytes, table.estimatedBytes);
    if (group.length === GROUP.tables || (group.length > 0 && bytes > GROUP.bytes)) {
      yield group;
      group = [];
    }
    group.push(table);
  }
  if (group.length > 0) yield group;
}
