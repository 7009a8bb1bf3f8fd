import type { TableName } from '../../common/servers/mysql/columns.ts';
import { qualified } from '../../common/sql/quote.ts';
import type { AdminSession } from '../mysql/session.ts';

const DEADLINE_MS = 30_000;
/** Each table takes up to 3 KiB of the operator's heap, which a failover needs more. */
const MAX_TABLES = 25_000;
export const TOO_MANY_TABLES = `rows are not compared, because there are over ${MAX_TABLES.toLocaleString('en')} tables and partitions`;

export interface ListedTable extends TableName {
  /** The quoted and qualified name. */
  readonly path: string;
  /**
   * Identifies the files of the table or its partitions on this member. A rebuild replaces all of
   * them. A rename and an instant `ALTER TABLE` replace none.
   */
  readonly storage: readonly string[];
  /** When the table was created or last altered, in Unix milliseconds. */
  readonly definedAt: number;
}

/** The tables of one member. */
export interface Listing {
  readonly member: string;
  /** Storage IDs and counts of statements are comparable only while this stays the same. */
  readonly epoch: number;
  readonly tables: readonly ListedTable[];
  /** There are too many tables, so none is listed. */
  readonly isTooLarge?: boolean;
  /** How many statements that can rebuild a table had begun before the tables were read, and after. */
  readonly alters: { readonly before: number; readonly after: number };
  /** When those counts began, in Unix milliseconds. */
  readonly startedAt: number;
}

/** The `mysql` schema has tables that are not replicated. Other engines put a member on hold. */
const TABLES = `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, UNIX_TIMESTAMP(CREATE_TIME) AS seconds
  FROM information_schema.TABLES WHERE TABLE_TYPE = 'BASE TABLE' AND ENGINE = 'InnoDB'
    AND TABLE_SCHEMA NOT IN ('mysql', 'sys')`;

/** Unlike INNODB_TABLES, this view opens no table. */
const TABLESPACES = `SELECT NAME AS name, CAST(SPACE AS CHAR) AS id
  FROM information_schema.INNODB_TABLESPACES_BRIEF`;

/** These also count prepared statements, and those in stored programs. */
const ALTERS = ['Com_alter_table', 'Com_create_index', 'Com_drop_index', 'Com_optimize'];

async function readCounters(session: AdminSession): Promise<{ alters: number; uptime: number }> {
  const rows = await session.query('SHOW GLOBAL STATUS WHERE Variable_name IN (?)', DEADLINE_MS, [
    [...ALTERS, 'Uptime'],
  ]);
  const sum = (names: readonly string[]): number =>
    rows
      .filter((row) => names.includes(String(row['Variable_name'])))
      .reduce((total, row) => total + Number(row['Value']), 0);
  return { alters: sum(ALTERS), uptime: sum(['Uptime']) };
}

/** Lists the tables that the members must have in common. */
export async function listTables(
  session: AdminSession,
  { member, epoch }: Pick<Listing, 'member' | 'epoch'>,
  maxTables = MAX_TABLES,
): Promise<Listing> {
  const before = await readCounters(session);
  const rows = await session.query(`${TABLES} LIMIT ${maxTables + 1}`, DEADLINE_MS);
  const files = await session.query(`${TABLESPACES} LIMIT ${maxTables + 1}`, DEADLINE_MS);
  const isTooLarge = Math.max(rows.length, files.length) > maxTables;
  // A partition's tablespace has a name such as `shop/orders#p#p0`.
  const spaces = Map.groupBy(files, ({ name }) => String(name).replace(/#p#.*/, ''));
  const after = await readCounters(session);
  const tables = (isTooLarge ? [] : rows).map((row): ListedTable => {
    const [database, name] = [String(row['db']), String(row['name'])];
    const path = qualified(database, name);
    const definedAt = 1000 * Number(row['seconds']);
    // In a shared tablespace, every ALTER TABLE looks like a rebuild.
    const storage = spaces.get(`${database}/${name}`)?.map(({ id }) => String(id));
    return { database, name, path, definedAt, storage: storage ?? [`${path} ${definedAt}`] };
  });
  const alters = { before: before.alters, after: after.alters };
  return { member, epoch, tables, isTooLarge, alters, startedAt: Date.now() - 1000 * after.uptime };
}
