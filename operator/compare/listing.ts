import { qualified } from '../../common/sql/quote.ts';
import type { TableName } from '../../servers/mysql/columns.ts';
import type { AdminSession } from '../mysql/session.ts';

const DEADLINE_MS = 30_000;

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
): Promise<Listing> {
  const before = await readCounters(session);
  const rows = await session.query(TABLES, DEADLINE_MS);
  // A partition's tablespace has a name such as `shop/orders#p#p0`.
  const spaces = Map.groupBy(await session.query(TABLESPACES, DEADLINE_MS), ({ name }) =>
    String(name).replace(/#p#.*/, ''),
  );
  const after = await readCounters(session);
  const tables = rows.map((row): ListedTable => {
    const [database, name] = [String(row['db']), String(row['name'])];
    const path = qualified(database, name);
    const definedAt = 1000 * Number(row['seconds']);
    // In a shared tablespace, every ALTER TABLE looks like a rebuild.
    const storage = spaces.get(`${database}/${name}`)?.map(({ id }) => String(id));
    return { database, name, path, definedAt, storage: storage ?? [`${path} ${definedAt}`] };
  });
  const alters = { before: before.alters, after: after.alters };
  return { member, epoch, tables, alters, startedAt: Date.now() - 1000 * after.uptime };
}
