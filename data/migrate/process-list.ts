import { Rejected, Unavailable } from './errors.ts';
import type { MigrationSession } from './session.ts';

/** A session of a MySQL server. Missing values are empty strings. */
export interface ListedSession {
  readonly id: string;
  /** While the session runs a stored routine, this can be the routine's definer. */
  readonly user: string;
  readonly host: string;
  readonly database: string;
  readonly command: string;
  readonly seconds: number;
  readonly state: string;
  readonly statement: string;
}

type Row = Record<string, string | null>;

/**
 * SHOW PROCESSLIST is empty if `performance_schema_show_processlist` is on while the Performance
 * Schema is off. Such a server only has the list in INFORMATION_SCHEMA.
 */
async function lastResort(session: MigrationSession): Promise<readonly Row[]> {
  try {
    return await session.query<Row>(`SELECT Id AS Id, User AS User, Host AS Host, db AS db,
      Command AS Command, Time AS Time, State AS State, Info AS Info
      FROM information_schema.PROCESSLIST`);
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    throw new Unavailable(
      `Cannot list sessions. ${error.message} Set performance_schema_show_processlist = OFF there`,
    );
  }
}

/**
 * Lists a server's sessions, with or without the Performance Schema. This avoids
 * INFORMATION_SCHEMA.PROCESSLIST, which fails with error 3854 while any session's statement has a
 * character outside utf8mb3.
 * @param statements whether to read only the first 100 characters of each statement
 */
export async function processList(
  session: MigrationSession,
  statements: 'truncated' | 'full' = 'truncated',
): Promise<readonly ListedSession[]> {
  const shown = await session.query<Row>(`SHOW ${statements === 'full' ? 'FULL ' : ''}PROCESSLIST`);
  const rows = shown.length > 0 ? shown : await lastResort(session);
  return rows.map((row) => ({
    id: row['Id'] ?? '',
    user: row['User'] ?? '',
    host: row['Host'] ?? '',
    database: row['db'] ?? '',
    command: row['Command'] ?? '',
    seconds: Number(row['Time']),
    state: row['State'] ?? '',
    statement: row['Info'] ?? '',
  }));
}

/**
 * Returns the first 2,000 characters of the statements that the matching sessions are running.
 * Statements can be very large, so they are only read if a session matches.
 */
export async function runningStatements(
  session: MigrationSession,
  matches: (listed: Omit<ListedSession, 'statement'>) => boolean,
): Promise<readonly string[]> {
  if (!(await processList(session)).some(matches)) return [];
  const sessions = await processList(session, 'full');
  return sessions.filter(matches).map(({ statement }) => statement.slice(0, 2000));
}
