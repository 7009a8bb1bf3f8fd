import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';

export const rows = async (connection: Connection, sql: string): Promise<unknown[][]> =>
  (await connection.query({ sql, rowsAsArray: true }))[0] as unknown[][];

export const value = async (connection: Connection, sql: string): Promise<unknown> =>
  (await rows(connection, sql))[0]?.[0];

export async function run(
  connection: Connection,
  ...statements: readonly string[]
): Promise<Connection> {
  for (const sql of statements) await connection.query(sql);
  return connection;
}

export const isClosed = (error: { fatal?: boolean; message: string }): boolean =>
  error.fatal === true || /closed state/.test(error.message);

/**
 * Reduces a query's outcome to `ok`, `closed` (the connection ended), or the MySQL error number.
 */
export const outcomeOf = (sent: Promise<unknown>): Promise<string | number | undefined> =>
  sent.then(
    () => 'ok',
    (error: Error & { errno?: number }) => (isClosed(error) ? 'closed' : error.errno),
  );

/**
 * Waits until another session is running `sql`.
 * @param observer a connection to the same member, with the same account or the PROCESS privilege
 */
export const untilRunning = (observer: Connection, sql: string): Promise<unknown> =>
  waitFor(sql, async () =>
    (await rows(observer, 'SHOW FULL PROCESSLIST')).some((row) => row.includes(sql)),
  );
