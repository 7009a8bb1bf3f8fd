import { createConnection, type Connection, type ConnectionOptions } from 'mysql2/promise';

/**
 * A connection that is destroyed at the end of a `using` scope. The driver's own `await using`
 * closes gracefully, which would hang on a frozen server.
 */
export type SqlSession = Connection & Disposable;

/**
 * Opens a disposable MySQL connection. If the server dies while the connection is idle, the next
 * statement fails. The `error` event is handled, so it does not crash this process.
 */
export async function connectSql(options: ConnectionOptions): Promise<SqlSession> {
  const connection = await createConnection(options);
  connection.on('error', () => undefined);
  return Object.assign(connection, { [Symbol.dispose]: () => connection.destroy() });
}
