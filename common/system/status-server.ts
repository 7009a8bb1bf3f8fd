import { createHash, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { API_ERRORS, RequestError } from '../errors/api-error.ts';

/** The handler of a GET endpoint. */
export interface Page {
  readonly type: string;
  readonly body: () => string | Promise<string>;
}

/** The response to a command: a human-readable `text`, and optional fields for programs. */
export type JsonResponse = { readonly text: string } & Readonly<Record<string, unknown>>;

/**
 * The handler of an administrator's command.
 * @param body the request's JSON; undefined when there is none
 * @throws Error when the command fails; the message is sent in the response
 */
export type Order = (body: unknown) => Promise<JsonResponse>;

/** The endpoints and credentials of {@link statusServer}. */
export interface StatusServerOptions {
  /** GET endpoints, keyed by path, such as `/status`. */
  readonly pages: Readonly<Record<string, Page>>;
  /** Commands, keyed by path. They accept only POST. */
  readonly orders: Readonly<Record<string, Order>>;
  /** The token that commands require, as `authorization: Bearer TOKEN`. */
  readonly token: string;
}

const BODY_LIMIT = 10_000;

/** Creates the HTTP server for the status, metrics and commands. */
export function statusServer(options: StatusServerOptions): Server {
  return createServer((request, response) => void respond(options, request, response));
}

async function respond(
  options: StatusServerOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // Split the string instead of calling `new URL()`, which throws for some paths, such as //, and
  // would crash this process.
  const [path = '/'] = (request.url ?? '/').split('?', 1);
  const page = Object.hasOwn(options.pages, path) ? options.pages[path] : undefined;
  try {
    if (page !== undefined && request.method === 'GET') {
      const body = await page.body();
      response.writeHead(200, { 'content-type': page.type }).end(body);
      return;
    }
    sendJson(response, 200, { ok: true, ...(await runCommand(options, path, request)) });
  } catch (error) {
    const code = error instanceof RequestError ? error.code : 'OPERATION_FAILED';
    const [status] = API_ERRORS[code];
    sendJson(response, status, { ok: false, code, text: (error as Error).message });
  }
}

async function runCommand(
  { pages, orders, token }: StatusServerOptions,
  path: string,
  request: IncomingMessage,
): Promise<JsonResponse> {
  const order = Object.hasOwn(orders, path) ? orders[path] : undefined;
  if (order === undefined) {
    throw new RequestError(
      'NOT_FOUND',
      `Unknown path. Valid paths: ${[...Object.keys(pages), ...Object.keys(orders)].join(', ')}.`,
    );
  }
  if (request.method !== 'POST')
    throw new RequestError('METHOD_NOT_ALLOWED', `${path} accepts only POST requests.`);
  if (!isSame(request.headers.authorization ?? '', `Bearer ${token}`)) {
    throw new RequestError(
      'UNAUTHORIZED',
      'The bearer token is missing or wrong. Use the holdfast CLI, which sends it.',
    );
  }
  return order(await readJson(request));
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

function sendJson(
  response: ServerResponse,
  status: number,
  body: Readonly<Record<string, unknown>>,
): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}
