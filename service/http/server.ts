import {
  type RequestListener,
  STATUS_CODES,
  type Server,
  type ServerResponse,
  createServer,
} from 'node:http';
import { Server as NetServer } from 'node:net';
import type { Duplex } from 'node:stream';
import { LIMITS } from '../../common/servers/nginx/limits.ts';
import { HTTP_PROBLEMS } from '../../common/servers/nginx/problems.ts';
import { skipAbandoned } from './abandoned.ts';
import { canonicalizeUrl } from './canonical-url.ts';
import { PROBLEM_TYPE, Problem } from './errors.ts';

/** The phases of a graceful shutdown, in milliseconds from its start. */
const STOP = {
  /** New connections are accepted for this long, so that a readiness probe can see the shutdown. */
  acceptMs: 500,
  /**
   * Idle keep-alive connections stay open for this long, to give nginx time to close them. If this
   * server closed a connection just as nginx sent a request on it, the request would fail.
   */
  idleMs: 5000,
  /** After this long, all connections are closed, even with requests in flight. */
  cutMs: 9000,
};

/** The characters allowed unencoded in a URL. Node's parser throws on some of the others. */
const URL_CHARACTERS = /^[!"$-~]+$/;

/** Builds the same error response that nginx sends for this status. */
const standard = (status: keyof typeof HTTP_PROBLEMS): Problem =>
  new Problem(status, { detail: HTTP_PROBLEMS[status].detail });

/** Responds to a request that does not reach Koa. */
function respond(response: ServerResponse, problem: Problem): void {
  response.writeHead(problem.status, { 'content-type': PROBLEM_TYPE, connection: 'close' });
  response.end(JSON.stringify(problem));
}

/** Creates the HTTP server. Errors that Node would handle itself also get a problem document. */
export function createApiServer(handler: RequestListener): Server {
  const options = {
    maxHeaderSize: LIMITS.headers,
    // Longer than any proxy's idle timeout, so that the proxy closes idle connections first.
    keepAliveTimeout: 75_000,
    headersTimeout: 15_000,
    requestTimeout: 30_000,
    connectionsCheckingInterval: 1000,
  };
  const handle = skipAbandoned((request, response) => {
    canonicalizeUrl(request);
    handler(request, response);
  });
  return createServer(options, (request, response) => {
    const { method = '', url = '' } = request;
    if (`${method} ${url} HTTP/1.1\r\n`.length > LIMITS.line)
      return respond(response, standard(414));
    if (URL_CHARACTERS.test(url)) return handle(request, response);
    const detail = 'The URL contains characters that must be percent-encoded';
    return respond(response, new Problem(400, { detail }));
  })
    .on('clientError', sendClientError)
    .on('checkExpectation', (_request, response) => {
      respond(response, new Problem(417, { detail: 'Expect supports only 100-continue' }));
    })
    .on('connect', (_request, socket) => {
      const allow = 'GET, HEAD, POST, PUT, DELETE, OPTIONS';
      endWith(
        socket,
        new Problem(405, {
          detail: 'CONNECT is not allowed: this server is not a proxy',
          headers: { allow },
        }),
      );
    });
}

/**
 * Starts listening.
 * @throws Error with a remedy when the port is in use
 */
export function listen(server: Server, host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (cause) => {
      const remedy = 'free the port or set another one';
      reject(new Error(`Listening on ${host}:${port} failed; ${remedy}`, { cause }));
    });
    server.listen({ host, port, backlog: 4096 }, resolve);
  });
}

/**
 * Shuts down gracefully, and resolves when the last connection has closed. From this call on, the
 * handler must send `Connection: close`.
 */
export async function stop(server: Server): Promise<void> {
  const ended = new Promise((resolve) => server.once('close', resolve));
  // Bypass http.Server's close(), which would close idle connections immediately.
  setTimeout(() => NetServer.prototype.close.call(server), STOP.acceptMs);
  setTimeout(() => server.closeIdleConnections(), STOP.idleMs);
  setTimeout(() => server.closeAllConnections(), STOP.cutMs);
  await ended;
}

const CLIENT_ERRORS: Readonly<Record<string, keyof typeof HTTP_PROBLEMS>> = {
  HPE_HEADER_OVERFLOW: 431,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
};

/** Responds to malformed HTTP, which never reaches the application. */
function sendClientError(error: Error & { code?: string }, socket: Duplex): void {
  const status = CLIENT_ERRORS[error.code ?? ''] ?? 400;
  if (error.code === 'ECONNRESET' || !socket.writable) socket.destroy();
  else endWith(socket, standard(status));
}

function endWith(socket: Duplex, problem: Problem): void {
  const body = JSON.stringify(problem);
  const headers = {
    connection: 'close',
    'content-type': PROBLEM_TYPE,
    'content-length': Buffer.byteLength(body),
    ...problem.details.headers,
  };
  const lines = Object.entries(headers)
    .map(([name, value]) => `${name}: ${value}\r\n`)
    .join('');
  const status = `${problem.status} ${STATUS_CODES[problem.status]}`;
  // Destroy the socket without waiting for the client to close its side.
  socket.end(`HTTP/1.1 ${status}\r\n${lines}\r\n${body}`, () => socket.destroy());
}
