import { literal, literals, quoted } from '../../../common/sql/quote.ts';
import { Rejected, Unavailable } from '../errors.ts';
import { processList } from '../process-list.ts';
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
    `SELECT PROCESSLIST_ID AS id FROM performance_schema.threads WHERE THREAD_ID IN (
      SELECT OWNER_THREAD_ID FROM performance_schema.metadata_locks
      WHERE OBJECT_SCHEMA = ${literal(database)}) ORDER BY PROCESSLIST_TIME DESC`,
    'SELECT trx_mysql_thread_id AS id FROM information_schema.INNODB_TRX ORDER BY trx_started',
  ];
  const sessions = await processList(session).catch(() => []);
  for (const query of candidates) {
    const rows = await session.query(query).catch(() => []);
    const blockers = rows.flatMap((row) => sessions.find(({ id }) => id === row['id']) ?? []);
    if (blockers.length > 0)
      return blockers
        .slice(0, 3)
        .map(({ id, user, host }) => `connection ${id} (${user}@${host})`)
        .join(', ');
  }
  return 'see SHOW PROCESSLIST';
}
