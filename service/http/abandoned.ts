import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { endOfTurn } from '../../common/mysql-client/index.ts';
import { readNginx } from './headers.ts';

/**
 * Skips a request that nginx abandoned while the connection waited in the listen queue. Node
 * accepts only one connection per event loop iteration, and nginx opens a new connection for each
 * retry. Without skipping, a busy process would fall further and further behind, and serve only
 * requests that have timed out.
 */
export function skipAbandoned(handler: RequestListener): RequestListener {
  const used = new WeakSet<Socket>();
  return (request, response) => {
    const { socket, headers } = request;
    if (used.has(socket)) return handler(request, response);
    used.add(socket);
    if (readNginx(headers) === undefined) return handler(request, response);
    const handleIfOpen = (): void => {
      if (socket.readable) handler(request, response);
    };
    // Wait one event loop iteration, in which Node reads the EOF of a closed connection.
    setImmediate(() => setImmediate(handleIfOpen));
  };
}

/** A request that is younger than this cannot have timed out in nginx, which waits two seconds. */
const RECENT_MS = 1000;
/** When each connection last carried a write. */
const writtenAt = new WeakMap<Socket, number>();

/**
 * Whether the sender of a write has closed the connection. A request does not show how long it lay in
 * the socket buffer of a paused process, but the EOF after it shows that its sender gave up.
 * @param socket the connection, from which the whole request has been read
 */
export async function isAbandoned(socket: Socket): Promise<boolean> {
  const now = performance.now();
  // This request was sent after the previous one, so a busy connection needs no delay.
  const isRecent = now - (writtenAt.get(socket) ?? -Infinity) < RECENT_MS;
  writtenAt.set(socket, now);
  if (!isRecent) {
    // Node reads the EOF one event loop iteration after the request.
    await endOfTurn();
    await endOfTurn();
  }
  return !socket.readable;
}
