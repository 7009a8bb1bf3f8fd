import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  Agent,
  type IncomingHttpHeaders,
  request,
  type RequestListener,
  createServer,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';

/** An HTTP response with its whole body. */
export interface ApiResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  /** The request's duration in milliseconds. */
  readonly ms: number;
  /** The body read as JSON. */
  readonly json: () => unknown;
}

/** The parts of a response that a retry with the same idempotency key must reproduce. */
export const sameResponse = ({ status, body, headers }: ApiResponse): unknown => [
  status,
  body,
  headers['location'],
  headers.etag,
];

export const statusesOf = (responses: readonly ApiResponse[]): readonly number[] =>
  responses.map(({ status }) => status);

/** The read-your-writes cookie from a write's response, as a client would send it back. */
export const cookieOf = ({ headers }: ApiResponse): string =>
  String(headers['set-cookie']).replace(/;.*/, '');

/** The headers of a request that nginx has held for so long that a write has 1.5 seconds left. */
export const almostOver = (): Readonly<Record<string, string>> => ({
  'x-request-id': randomUUID().replaceAll('-', ''),
  'x-waited': '8.500',
});

/** The options of a test request. */
export interface Ask {
  readonly method?: string;
  /** An object is sent as JSON; text and bytes as they are. */
  readonly body?: object | string | Buffer;
  readonly headers?: Readonly<Record<string, string>>;
  /** Default: shared keep-alive connections. `false` opens a dedicated connection. */
  readonly agent?: Agent | false;
}

const shared = new Agent({ keepAlive: true, maxSockets: 256 });

/** Closes the shared keep-alive connections, like a client that disconnects. */
export const hangUp = (): void => shared.destroy();

/** Sends one request, without retries and without normalizing the path. */
export function ask(url: string, path: string, init: Ask = {}): Promise<ApiResponse> {
  const { method = 'GET', body, headers = {}, agent = shared } = init;
  const { hostname, port } = new URL(url);
  const isRaw = typeof body === 'string' || Buffer.isBuffer(body);
  const bytes = body === undefined ? undefined : Buffer.from(isRaw ? body : JSON.stringify(body));
  const ofBody = bytes && {
    'content-type': 'application/json',
    'content-length': String(bytes.length),
  };
  const options = { hostname, port, path, method, agent, headers: { ...ofBody, ...headers } };
  const startedAt = performance.now();
  return new Promise((resolve, reject) => {
    const sent = request(options, (response) => {
      const { statusCode: status = 0 } = response;
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', reject);
      response.on('end', () => {
        const text = Buffer.concat(chunks).toString();
        const json = (): unknown => JSON.parse(text);
        const ms = performance.now() - startedAt;
        resolve({ status, headers: response.headers, body: text, ms, json });
      });
    });
    sent.on('error', reject);
    sent.end(bytes);
  });
}

type Handler = (...args: Parameters<RequestListener>) => unknown;

/** Serves requests on loopback until the test ends. @returns the URL */
export async function listen(t: TestContext, handler: Handler): Promise<string> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
