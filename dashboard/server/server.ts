import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Problem } from '../../common/errors/problem.ts';
import type { Details, DashboardEvent, Order } from '../protocol.ts';
import { servedFiles, type ServedFile } from './files.ts';
import { refusal } from './guard.ts';

/** The dashboard's backend: a live stack or a recording. */
export interface World {
  /**
   * Subscribes a viewer to events.
   * @returns the initial events, a function that unsubscribes, and optionally the backend's clock,
   * which defaults to `Date.now`
   */
  readonly join: (tell: (news: DashboardEvent) => void) => {
    readonly news: readonly DashboardEvent[];
    readonly leave: () => void;
    readonly now?: () => number;
  };
  /**
   * Executes a command.
   * @returns the error message, or undefined on success
   */
  readonly obey: (order: Order) => Promise<string | undefined>;
  /**
   * Returns the details of a component.
   * @returns undefined for an unknown component
   */
  readonly details: (part: string, shard: number) => Promise<Details | undefined>;
}

/** The size limits for a command's body, and for events buffered for a slow browser. */
const MOST_BYTES = 1000;
const MOST_UNREAD_BYTES = 1_000_000;

const BEAT_MS = 500;

const HEADERS = {
  // Inline styles are allowed because they set the width and speed of the traffic lines.
  'content-security-policy': [
    "default-src 'self'",
    "style-src 'self' 'unsafe-inline'",
    "img-src 'self' data:",
    "frame-ancestors 'none'",
    "base-uri 'none'",
    "form-action 'none'",
  ].join('; '),
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-store',
} as const;

/** A dashboard that is served on loopback. */
export interface ServedDashboard {
  readonly port: number;
  /** Stops the server, and closes the viewers' connections. */
  readonly close: () => void;
}

/**
 * Serves the dashboard's static files, event stream and commands.
 * @param port 0 selects a free port
 * @throws Problem when the port cannot be used
 */
export async function serveDashboard(port: number, world: World): Promise<ServedDashboard> {
  const token = randomBytes(24).toString('base64url');
  const files = servedFiles(token);
  const server = createServer((request, response) => {
    respond({ request, response, files, token, world }).catch((error: unknown) => {
      if (!response.headersSent) reply(response, 500, (error as Error).message);
      else response.destroy();
    });
  });
  server.listen({ port, host: '127.0.0.1' });
  await once(server, 'listening').catch((cause: Error) => {
    throw new Problem(`Starting the dashboard failed: ${cause.message}`, { cause });
  });
  const close = (): void => {
    server.close();
    server.closeAllConnections();
  };
  return { port: (server.address() as AddressInfo).port, close };
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly files: ReadonlyMap<string, ServedFile>;
  readonly token: string;
  readonly world: World;
}

async function respond({ request, response, files, token, world }: Exchange): Promise<void> {
  const [path = '', query] = (request.url ?? '').split('?');
  const file = request.method === 'GET' ? files.get(path) : undefined;
  const why = refusal(request.headers, file === undefined ? token : null);
  if (why !== undefined) return reply(response, 403, why);
  if (file !== undefined) {
    const { type, body } = file;
    response
      .writeHead(200, {
        ...HEADERS,
        'content-type': type,
        'content-encoding': 'gzip',
        'content-length': body.length,
      })
      .end(body);
    return;
  }
  if (request.method === 'GET' && path === '/stream') return stream(response, world);
  if (request.method === 'POST' && path === '/order') return order(request, response, world);
  const part = request.method !== 'GET' ? undefined : /^\/part\/([a-z]+(?:-\d+)?)$/.exec(path)?.[1];
  const shard = Number(new URLSearchParams(query).get('shard'));
  const details = part === undefined ? undefined : await world.details(part, shard);
  if (details === undefined) return reply(response, 404, `Not found: ${path}`);
  response
    .writeHead(200, { ...HEADERS, 'content-type': 'application/json' })
    .end(JSON.stringify(details));
}

/** Streams events as newline-delimited JSON. */
function stream(response: ServerResponse, world: World): void {
  response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson' });
  const send = (news: DashboardEvent): void => {
    response.write(`${JSON.stringify(news)}\n`);
    // Disconnect a browser that has stopped reading. It gets the full state when it reconnects.
    if (response.writableLength > MOST_UNREAD_BYTES) response.destroy();
  };
  const { news, leave, now = Date.now } = world.join(send);
  const beat = (): void => send({ kind: 'beat', at: now() });
  const beating = setInterval(beat, BEAT_MS);
  response.once('close', () => {
    clearInterval(beating);
    leave();
  });
  for (const one of news) send(one);
  beat();
}

async function order(
  request: IncomingMessage,
  response: ServerResponse,
  world: World,
): Promise<void> {
  let text = '';
  for await (const chunk of request) {
    text += String(chunk);
    if (text.length > MOST_BYTES) return reply(response, 413, 'The request body is too large.');
  }
  const why = await world.obey(JSON.parse(text) as Order);
  if (why === undefined) response.writeHead(204, HEADERS).end();
  else reply(response, 409, why);
}

function reply(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { ...HEADERS, 'content-type': 'text/plain; charset=utf-8' }).end(text);
}
