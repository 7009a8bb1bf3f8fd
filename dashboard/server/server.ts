import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Problem } from '../../common/errors/problem.ts';
import type { Backend } from './backend.ts';
import { servedFiles, type ServedFile } from './files.ts';
import { hasAdminKey, refusal } from './guard.ts';
import { READ_ONLY } from './read-only.ts';
import { HEADERS, reply } from './responses.ts';
import { ROUTES } from './routes.ts';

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
export async function serveDashboard(port: number, world: Backend): Promise<ServedDashboard> {
  const token = randomBytes(24).toString('base64url');
  const files = servedFiles(token, world.mode);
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
  readonly world: Backend;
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
  const route = ROUTES.find((one) => one.method === request.method && one.path.test(path));
  if (world.mode === 'read-only' && route?.onlyReads !== true)
    return reply(response, 403, READ_ONLY);
  if (route === undefined) return reply(response, 404, `Not found: ${path}`);
  const isAdmin = hasAdminKey(request.headers, world.adminKey);
  await route.handle({
    request,
    response,
    world,
    path,
    query: new URLSearchParams(query),
    isAdmin,
  });
}
