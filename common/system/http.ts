import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import type { Endpoint } from '../mysql/members.ts';
import { LOOPBACK } from '../names.ts';

/** A response from one of the stack's own HTTP servers. */
export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** A request to one of the stack's own HTTP servers. */
export interface HttpRequest {
  readonly method: 'GET' | 'DELETE' | 'POST';
  /** Default: the loopback address. */
  readonly host?: string;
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
export const fetchJson = (port: number, path: string, timeoutMs: number): Promise<unknown> =>
  fetchJsonFrom({ host: LOOPBACK, port }, path, timeoutMs);

/** A response had a status other than 200. */
export class StatusError extends Error {
  readonly status: number;
  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

/** Like {@link fetchJson}, for any host. @throws StatusError if the status is not 200 */
export async function fetchJsonFrom(
  { host, port }: Endpoint,
  path: string,
  timeoutMs: number,
): Promise<unknown> {
  const limit = AbortSignal.timeout(timeoutMs);
  const { status, body } = await ask(port, { method: 'GET', host, path }, limit);
  if (status === 200) return JSON.parse(body);
  throw new StatusError(`GET ${path} on port ${port} returned HTTP ${status}`, status);
}
