import { type Connection, type ConnectionOptions, createConnection } from 'mysql2/promise';

/** The ID of the `binary` collation. */
const BINARY = 63;

/**
 * Opens a connection that sends each character of a statement as one byte, whatever the session's
 * character set is. A connection error is reported only as the failure of a statement.
 */
export async function openBinaryConnection(options: ConnectionOptions): Promise<Connection> {
  const connection = await createConnection({
    ...options,
    charset: 'BINARY',
    flags: ['-LOCAL_FILES', '-IGNORE_SPACE'],
  });
  // Keep the driver's character set fixed at `binary`. Otherwise, mysql2 would follow a SET
  // character_set_client, and re-encode the bytes of later statements.
  Object.defineProperty(connection.config, 'charsetNumber', { get: () => BINARY, set() {} });
  return connection.on('error', () => undefined);
}
