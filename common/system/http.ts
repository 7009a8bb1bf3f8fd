import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { LOOPBACK } from '../names.ts';

/** An answer of one of the stack's own HTTP servers. */
export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** A request to one of them. */
export interface HttpRequest {
  readonly method: 'GET' | 'DELETE' | 'POST';
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/**
 * Sends a request on a connection of its own.
 * @param signal ends it, such as `AbortSignal.timeout`
 * @throws Error when there is no answer before that
 */
export async function ask(
  port: number,
  { body: sentBody, ...target }: HttpRequest,
  signal: AbortSignal,
): Promise<HttpResponse> {
  const sent = request({ host: LOOPBACK, port, ...target, agent: false, signal });
  sent.end(sentBody);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  let body = '';
  for await (const chunk of response.setEncoding('utf8')) body += String(chunk);
  return { status: response.statusCode ?? 0, body };
}

/**
 * Reads a JSON document.
 * @param timeoutMs milliseconds for all of it
 * @throws Error when it does not come in time, or the status is not 200
 */
export async function fetchJson(port: number, path: string, timeoutMs: number): Promise<unknown> {
  const limit = AbortSignal.timeout(timeoutMs);
  const { status, body } = await ask(port, { method: 'GET', path }, limit);
  if (status === 200) return JSON.parse(body);
  throw new Error(`GET ${path} on port ${port} returned HTTP ${status}`);
}
