import { literal, literals, quoted } from '../../common/sql/quote.ts';
import { Rejected, Unavailable } from '../errors.ts';
import type { MigrationSession } from '../session.ts';

const ER_LOCK_WAIT_TIMEOUT = 1205;

/** Returns whether each database is read-only. Databases that do not exist are omitted. */
export async function fencesOf(
  session: MigrationSession,
  databases: readonly string[],
): Promise<ReadonlyMap<string, boolean>> {
  const rows = await session.query<{ name: string; options: string }>(`
    SELECT SCHEMA_NAME AS name, OPTIONS AS options FROM information_schema.SCHEMATA_EXTENSIONS
    WHERE SCHEMA_NAME IN ${literals(databases)}`);
  return new Map(rows.map(({ name, options }) => [name, options.includes('READ ONLY=1')]));
}

export async function writableOf(
  session: MigrationSession,
  databases: readonly string[],
): Promise<readonly string[]> {
  const fences = await fencesOf(session, databases);
  return databases.filter((name) => fences.get(name) === false);
}

/**
 * Sets the databases READ ONLY, which stops all writes, even those of root. If this function
 * throws, some databases may already be read-only.
 */
export async function fence(
  session: MigrationSession,
  databases: readonly string[],
): Promise<void> {
  for (const name of await writableOf(session, databases)) await setReadOnly(session, name, 1);
}

/**
 * Makes the databases writable again. If that fails for one database, continues with the others,
 * and then throws the error.
 */
export async function unfence(
  session: MigrationSession,
  databases: readonly string[],
): Promise<void> {
  const errors: unknown[] = [];
  for (const [name, isFenced] of await fencesOf(session, databases))
    if (isFenced) await setReadOnly(session, name, 0).catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw errors[0];
}

async function setReadOnly(
  session: MigrationSession,
  database: string,
  value: 0 | 1,
): Promise<void> {
  const statement = `ALTER DATABASE ${quoted(database)} READ ONLY = ${value}`;
  // Keep the timeout short: while the ALTER waits for open transactions, application statements
  // queue behind it.
  await session.query('SET lock_wait_timeout = 1');
  try {
    await session.query(statement);
  } catch (error) {
    if (!(error instanceof Rejected && error.errno === ER_LOCK_WAIT_TIMEOUT)) throw error;
    throw new Unavailable(
      `An open transaction or a lock on the ${session.server.kind} blocks ${statement}. ` +
        `Let it end, or KILL it: ${await blockersOf(session, database)}.`,
    );
  }
  await session.query('SET lock_wait_timeout = DEFAULT');
}

/**
 * Describes the sessions that block ALTER DATABASE … READ ONLY. Falls back to the oldest
 * transactions if the metadata locks are not readable.
 */
async function blockersOf(session: MigrationSession, database: string): Promise<string> {
  const candidates = [
    `WHERE ID IN (SELECT PROCESSLIST_ID FROM performance_schema.metadata_locks
      JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
      WHERE OBJECT_SCHEMA = ${literal(database)}) ORDER BY TIME DESC`,
    'JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID ORDER BY trx_started',
  ];
  for (const filter of candidates) {
    const rows = await session
      .query(`SELECT ID, USER, HOST FROM information_schema.PROCESSLIST ${filter} LIMIT 3`)
      .catch(() => []);
    if (rows.length > 0)
      return rows.map(({ ID, USER, HOST }) => `connection ${ID} (${USER}@${HOST})`).join(', ');
  }
  return 'see SHOW PROCESSLIST';
}
