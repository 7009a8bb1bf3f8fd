import { createHash, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { API_ERRORS, RequestError } from '../errors/api-error.ts';

/** Responds to the requests for one path. An error becomes a JSON response with its code. */
export type Route = (request: IncomingMessage, response: ServerResponse) => unknown;

/** The response to a command: a human-readable `text`, and optional fields for programs. */
export type JsonResponse = { readonly text: string } & Readonly<Record<string, unknown>>;

/**
 * The handler of an administrator's command.
 * @param body the request's JSON; undefined when there is none
 * @throws Error when the command fails; the message is sent in the response
 */
export type CommandHandler = (body: unknown) => Promise<JsonResponse>;

type Routes = Readonly<Record<string, Route>>;

const BODY_LIMIT = 10_000;

/**
 * Creates the HTTP server with which a program serves its health, status, metrics and commands. It
 * does not use Koa, whose memory most of these programs cannot spare.
 * @param routes keyed by path, such as `/status`
 */
export const statusServer = (routes: Routes): Server =>
  createServer((request, response) => void respond(routes, request, response));

async function respond(
  routes: Routes,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // Split the string instead of calling `new URL()`, which throws for some paths, such as //, and
  // would crash this process.
  const [path = '/'] = (request.url ?? '/').split('?', 1);
  try {
    if (!Object.hasOwn(routes, path))
      throw new RequestError(
        'NOT_FOUND',
        `Unknown path. Valid paths: ${Object.keys(routes).join(', ')}.`,
      );
    await routes[path]?.(request, response);
  } catch (error) {
    const code = error instanceof RequestError ? error.code : 'OPERATION_FAILED';
    const [status] = API_ERRORS[code];
    if (response.headersSent) response.destroy();
    else sendJson(response, status, { ok: false, code, text: (error as Error).message });
  }
}

export const jsonRoute =
  (value: (request: IncomingMessage) => unknown): Route =>
  async (request, response) =>
    sendJson(response, 200, await value(request));

/** @param page renders the metrics in Prometheus's text format */
export const metricsRoute =
  (page: () => Promise<string>): Route =>
  async (_, response) => {
    const body = await page();
    response
      .writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' })
      .end(body);
  };

/** @param problem why the probe fails, if it does */
export const probeRoute =
  (problem: () => string | undefined = () => undefined): Route =>
  (_, response) => {
    const text = problem();
    response.writeHead(text === undefined ? 200 : 503, { 'content-type': 'text/plain' });
    response.end(`${text ?? 'ok'}\n`);
  };

/** @param token required as `authorization: Bearer TOKEN` */
export const commandRoutes = (
  token: string,
  commands: Readonly<Record<string, CommandHandler>>,
): Routes =>
  Object.fromEntries(
    Object.entries(commands).map(([path, command]) => [
      path,
      jsonRoute(async (request) => {
        authorize(request, token);
        return { ok: true, ...(await command(await readJson(request))) };
      }),
    ]),
  );

/** @throws RequestError unless the request is a POST with the bearer token */
export function authorize({ method, headers }: IncomingMessage, token: string): void {
  if (method !== 'POST')
    throw new RequestError('METHOD_NOT_ALLOWED', 'This path accepts only POST requests.');
  if (!isSame(headers.authorization ?? '', `Bearer ${token}`)) {
    throw new RequestError(
      'UNAUTHORIZED',
      'The bearer token is missing or wrong. Use the holdfast CLI, which sends it.',
    );
  }
}

/** Compares two strings in constant time. */
export function isSame(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  let text = '';
  for await (const chunk of request) {
    text += String(chunk);
    if (text.length > BODY_LIMIT) {
      throw new RequestError(
        'BODY_TOO_LARGE',
        `The request body is longer than ${BODY_LIMIT} characters.`,
      );
    }
  }
  if (text.trim() === '') return undefined;
  try {
    return JSON.parse(text) as unknown;
  } catch {
    throw new RequestError('INVALID_JSON', 'The request body is not valid JSON.');
  }
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}
