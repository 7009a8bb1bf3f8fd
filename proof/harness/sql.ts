import { createConnection, type Connection, type ConnectionOptions } from 'mysql2/promise';

/** A connection that `using` destroys. The driver's `await using` would hang on a frozen server. */
export type SqlSession = Connection & Disposable;

/**
 * Opens a disposable MySQL connection. If the server dies while it is idle, the next statement
 * fails instead of the process crashing on an `error` event.
 */
export async function connectSql(options: ConnectionOptions): Promise<SqlSession> {
  const connection = await createConnection(options);
  connection.on('error', () => undefined);
  return Object.assign(connection, { [Symbol.dispose]: () => connection.destroy() });
}
