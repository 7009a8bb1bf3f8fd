import { type Connection, type ConnectionOptions, createConnection } from 'mysql2/promise';

/** The ID of the `binary` collation. */
const BINARY = 63;

/**
 * Opens a connection that sends each character of a statement as one byte, whatever the session's
 * character set is. A connection error is reported by the statement that it fails.
 */
export async function openBinaryConnection(options: ConnectionOptions): Promise<Connection> {
  const connection = await createConnection({
    ...options,
    charset: 'BINARY',
    flags: ['-LOCAL_FILES', '-IGNORE_SPACE'],
  });
  // Pin the character set. mysql2 tracks SET character_set_client, and would re-encode the bytes.
  Object.defineProperty(connection.config, 'charsetNumber', { get: () => BINARY, set() {} });
  return connection.on('error', () => undefined);
}
