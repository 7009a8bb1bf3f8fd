import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { readNginx } from './headers.ts';

/**
 * Skips a request that nginx gave up while its connection waited in the listen queue. Node accepts
 * one connection per event loop iteration, and nginx opens one for each retry. A busy process would
 * otherwise fall further and further behind, and work only on requests that have timed out.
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
