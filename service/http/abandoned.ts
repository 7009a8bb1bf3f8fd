import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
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
