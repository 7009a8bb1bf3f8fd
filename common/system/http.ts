import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { LOOPBACK } from '../names.ts';

/** A response from one of the stack's own HTTP servers. */
export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** A request to one of the stack's own HTTP servers. */
export interface HttpRequest {
  readonly method: 'GET' | 'DELETE' | 'POST';
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/**
 * Sends a request to a loopback port over a new connection.
 * @param signal aborts the request, such as `AbortSignal.timeout`
 * @throws Error if the request fails or is aborted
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
 * Fetches a JSON document from a loopback port.
 * @param timeoutMs the timeout for the whole request
 * @throws Error on timeout, or if the status is not 200
 */
export async function fetchJson(port: number, path: string, timeoutMs: number): Promise<unknown> {
  const limit = AbortSignal.timeout(timeoutMs);
  const { status, body } = await ask(port, { method: 'GET', path }, limit);
  if (status === 200) return JSON.parse(body);
  throw new Error(`GET ${path} on port ${port} returned HTTP ${status}`);
}
