import { addAbortListener, once } from 'node:events';
import { request as plainRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { Agent, request, type RequestOptions } from 'node:https';
import { json, text } from 'node:stream/consumers';
import type { KubeConfig } from '@kubernetes/client-node';
import { FIELD_MANAGER } from '../deployment/kubernetes.ts';
import { Problem } from '../errors/problem.ts';
import { groupHeaders } from './kubeconfig.ts';

export { defaultKubeConfig } from './kubeconfig.ts';
export { pathsOf, type List, type Meta, type Paths, type Pod } from './resources.ts';

/** The default request timeout. */
const DEADLINE_MS = 2000;
/** How long connections stay open after `close()`, so that their in-flight requests can finish. */
const LINGER_MS = 5000;

/** The API server rejected a request or did not respond. */
export class ApiError extends Problem {
  override name = 'ApiError';
  /** HTTP status; 0 where there was no response. */
  readonly status: number;
  constructor(message: string, status: number, options?: ErrorOptions) {
    super(`Kubernetes: ${message}`, { ...options, code: 'KUBECTL_FAILED' });
    this.status = status;
  }
}

/** A request body: a Kubernetes object, or a JSON merge patch. */
export type Body = Readonly<Record<string, unknown>>;

/** A request to the API server. */
export interface Call {
  /**
   * `patch` merges. `update` replaces, and fails with 409 when the object has
   * changed since it was read.
   */
  readonly verb: 'get' | 'create' | 'update' | 'patch' | 'delete';
  /** Path with its query, such as `/api/v1/namespaces/…`. */
  readonly path: string;
  readonly body?: object;
  /** The patch format for the `patch` verb. Default: `merge`. */
  readonly patchType?: 'merge' | 'strategic-merge' | 'json' | 'apply' | undefined;
  /** The media type of the response. */
  readonly accept?: string;
  readonly signal?: AbortSignal | undefined;
  readonly deadlineMs?: number;
}

const METHODS = {
  get: 'GET',
  create: 'POST',
  update: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
} as const;

/** A signal that also aborts after a timeout. */
export function withTimeout(timeoutMs: number, signal?: AbortSignal): AbortSignal {
  const timeout = AbortSignal.timeout(timeoutMs);
  return signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
}

/**
 * Sends JSON requests to the Kubernetes API server. It uses @kubernetes/client-node only for the
 * address and credentials, because that library's typed client costs several times as much per
 * response, and the operator renews its Lease twice a second.
 */
export class Api {
  readonly config: KubeConfig;
  readonly #server: string;
  #agent = newAgent();
  /** Has no socket limit. A watch that the server has ended leaves its connection to the next. */
  readonly #watchAgent = new Agent({ keepAlive: true });
  #credentials: Promise<RequestOptions> | undefined;

  constructor(config: KubeConfig) {
    this.config = config;
    this.#server = config.getCurrentCluster()?.server.replace(/\/$/, '') ?? '';
  }

  /**
   * Sends a request, and parses the JSON response.
   * @returns the object or list that the server returns
   * @throws ApiError with the HTTP status, or with status 0 if there was no response in time
   */
  call<T>(call: Call): Promise<T> {
    return this.#read(call, json) as Promise<T>;
  }

  /**
   * Sends a request like {@link call}, but returns the response as text instead of parsing JSON.
   */
  text(call: Call): Promise<string> {
    return this.#read(call, text);
  }

  async #read<T>(call: Call, consume: (response: IncomingMessage) => Promise<T>): Promise<T> {
    const { deadlineMs = DEADLINE_MS } = call;
    const signal = withTimeout(deadlineMs, call.signal);
    try {
      return await consume(await this.#send(call, signal, this.#agent));
    } catch (cause) {
      call.signal?.throwIfAborted();
      if (cause instanceof ApiError) throw cause;
      // Keep-alive connections may point to a dead server, so make the next request reconnect.
      this.close();
      const problem = signal.aborted
        ? `no response within ${deadlineMs} ms`
        : (cause as Error).message;
      const remedy = 'the API server is unavailable, or its address or credentials are wrong';
      throw new ApiError(`${whatOf(call)}: ${problem}; ${remedy}`, 0, { cause });
    }
  }

  /**
   * Yields the events of a Kubernetes watch over a dedicated connection, until the server ends the
   * watch.
   * @throws ApiError if the watch is rejected, the connection breaks, or the signal is aborted
   */
  async *watch<T>(path: string, signal: AbortSignal): AsyncGenerator<T, void> {
    const call = { verb: 'get', path } as const;
    try {
      let rest = '';
      for await (const chunk of (await this.#send(call, signal, this.#watchAgent)).setEncoding(
        'utf8',
      )) {
        const lines = (rest + String(chunk)).split('\n');
        rest = lines.pop() ?? '';
        for (const line of lines) yield JSON.parse(line) as T;
      }
    } catch (error) {
      if (error instanceof ApiError) throw error;
      const cause = (signal.aborted ? signal.reason : error) as Error;
      throw new ApiError(`watching ${path.split('?')[0]}: ${cause.message}`, 0, { cause });
    }
  }

  /** Closes the connections after a grace period for in-flight requests. New requests reconnect. */
  close(): void {
    const old = this.#agent;
    this.#agent = newAgent();
    setTimeout(() => old.destroy(), LINGER_MS).unref();
  }

  /** TLS options and headers. Concurrent requests share one run of a credential plugin. */
  async credentials(signal: AbortSignal): Promise<RequestOptions> {
    const options: RequestOptions = { headers: groupHeaders(this.config) };
    this.#credentials ??= this.config
      .applyToHTTPSOptions(options)
      .then(() => options)
      .finally(() => (this.#credentials = undefined));
    const aborted = Promise.withResolvers<never>();
    const listener = addAbortListener(signal, () => aborted.reject(signal.reason));
    return await Promise.race([this.#credentials, aborted.promise]).finally(() =>
      listener[Symbol.dispose](),
    );
  }

  /** Sends a request, and resolves as soon as the response headers arrive. */
  async #send(call: Call, signal: AbortSignal, agent: Agent): Promise<IncomingMessage> {
    const { verb, path, body, patchType = 'merge' } = call;
    const options = await this.credentials(signal);
    const content = body && JSON.stringify(body);
    const patchFormat = `application/${patchType}-patch+${patchType === 'apply' ? 'yaml' : 'json'}`;
    const headers = {
      ...(options.headers as OutgoingHttpHeaders | undefined),
      accept: call.accept ?? 'application/json, */*',
      // The API server uses the user agent as the field manager's name.
      'user-agent': FIELD_MANAGER,
      'content-type': verb === 'patch' ? patchFormat : 'application/json',
      // For DELETE, Node would otherwise send the body without a Content-Length.
      ...(content !== undefined && { 'content-length': Buffer.byteLength(content) }),
    };
    const isPlain = this.#server.startsWith('http:');
    const sent = (isPlain ? plainRequest : request)(this.#server + path, {
      ...options,
      headers,
      // Prefer our keep-alive agent. The client library's agent lacks keep-alive, but is needed for
      // plain HTTP and proxies.
      agent: isPlain || this.config.getCurrentCluster()?.proxyUrl ? options.agent : agent,
      signal,
      method: METHODS[verb],
    });
    // Ignore errors here once the response has started. The code that reads the response body
    // receives them.
    sent.on('error', () => undefined);
    sent.end(content);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const { statusCode = 0 } = response;
    if (statusCode < 300) return response;
    throw new ApiError(`${whatOf(call)}: ${reasonOf(await text(response))}`, statusCode);
  }
}

const newAgent = (): Agent => new Agent({ keepAlive: true, maxSockets: 20 });
const whatOf = ({ verb, path }: Call): string => `${verb} ${path.split('?')[0]}`;

/** Extracts the message from the body of an error response. */
function reasonOf(response: string): string {
  try {
    const { message } = JSON.parse(response) as { readonly message?: string };
    return message ?? response.slice(0, 200);
  } catch {
    return response.slice(0, 200);
  }
}

/** Whether `error` is a response from the API server with the given HTTP status. */
export const hasStatus = (error: unknown, status: number): boolean =>
  error instanceof ApiError && error.status === status;
