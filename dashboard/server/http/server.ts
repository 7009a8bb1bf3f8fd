import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Problem } from '../../../common/errors/problem.ts';
import { linkTo } from '../../../platform/local/stack/dashboard.ts';
import type { DashboardEvent } from '../../protocol.ts';
import { hasKeyIn, refusal } from '../access/guard.ts';
import { publicPartOf } from '../access/public.ts';
import { READ_ONLY } from '../access/read-only.ts';
import type { Backend } from '../backend.ts';
import { servedFiles, type ServedFile } from './files.ts';
import { HEADERS, reply } from './responses.ts';
import { ROUTES } from './routes.ts';

/** The size limit for events that are buffered for a slow browser. */
const MOST_UNREAD_BYTES = 1_000_000;
const BEAT_MS = 500;

const NO_KEY = 'This needs the key. Open the link that npx holdfast dashboard prints.';

/** A dashboard that is served on loopback. */
export interface ServedDashboard {
  /** The URL with the key. Never pass it to another program as an argument. */
  readonly link: string;
  /** Stops the server, and closes the viewers' connections. */
  readonly close: () => void;
}

/**
 * Serves the dashboard's static files, event stream and commands.
 * @param port 0 selects a free port
 * @throws Problem when the port cannot be used
 */
export async function serveDashboard(
  port: number,
  backend: Backend,
  key: string = randomBytes(24).toString('base64url'),
): Promise<ServedDashboard> {
  const files = servedFiles();
  const server = createServer((request, response) => {
    const hasKey = hasKeyIn(request.headers, key);
    respond({ request, response, files, backend, hasKey }).catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else reply(response, 500, hasKey ? (error as Error).message : NO_KEY);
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
  return { link: linkTo((server.address() as AddressInfo).port, key), close };
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly files: ReadonlyMap<string, ServedFile>;
  readonly backend: Backend;
  readonly hasKey: boolean;
}

/**
 * Decides who gets what. Without the key, that is the static files and the public part of the
 * stream. No route is ever called without it.
 */
async function respond(exchange: Exchange): Promise<void> {
  const { request, response, files, backend, hasKey } = exchange;
  const why = refusal(request.headers);
  if (why !== undefined) return reply(response, 403, why);
  const [path = '', query] = (request.url ?? '').split('?');
  const file = request.method === 'GET' ? files.get(path) : undefined;
  if (file !== undefined) return sendFile(response, file);
  if (request.method === 'GET' && path === '/stream') return stream(exchange);
  if (!hasKey) return reply(response, 403, NO_KEY);
  const route = ROUTES.find((one) => one.method === request.method && one.path.test(path));
  if (backend.mode === 'read-only' && route?.onlyReads !== true)
    return reply(response, 403, READ_ONLY);
  if (route === undefined) return reply(response, 404, `Not found: ${path}`);
  await route.handle({ request, response, backend, path, query: new URLSearchParams(query) });
}

function sendFile(response: ServerResponse, { type, body }: ServedFile): void {
  const about = { 'content-type': type, 'content-encoding': 'gzip', 'content-length': body.length };
  response.writeHead(200, { ...HEADERS, ...about }).end(body);
}

/** Streams events as newline-delimited JSON. */
function stream({ response, backend, hasKey }: Exchange): void {
  response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson' });
  const send = (whole: DashboardEvent): void => {
    const event = whole.kind === 'hello' ? { ...whole, hasKey } : whole;
    const visible = hasKey ? event : publicPartOf(event);
    if (visible !== undefined) response.write(`${JSON.stringify(visible)}\n`);
    // Disconnect a browser that has stopped reading. It gets the full state when it reconnects.
    if (response.writableLength > MOST_UNREAD_BYTES) response.destroy();
  };
  const { news, leave, now = Date.now } = backend.join(send, hasKey);
  const beat = (): void => send({ kind: 'beat', at: now() });
  const beating = setInterval(beat, BEAT_MS);
  response.once('close', () => {
    clearInterval(beating);
    leave();
  });
  for (const one of news) send(one);
  beat();
}
