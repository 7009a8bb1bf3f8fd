import type { Socket } from 'node:net';
import type { Connection } from 'mysql2';

const socketOf = (connection: Connection): Socket =>
  (connection as unknown as { readonly stream: Socket }).stream;

/** Whether the server has sent its greeting. A frozen or unreachable one has not. */
export const wasGreeted = (connection: Connection): boolean => socketOf(connection).bytesRead > 0;

/**
 * Closes a connection and destroys its socket immediately. On its own, the driver only half-closes
 * the socket and keeps reading, so a socket to a frozen member would stay open.
 */
export function cutOff(connection: Connection): void {
  connection.destroy();
  socketOf(connection).destroy();
}
