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

/** How long a response may take, ms. */
const DEADLINE_MS = 2000;
/** How long old connections are kept, ms, so that requests in them can end. */
const LINGER_MS = 5000;

/** The API server refused, or did not respond. */
export class ApiError extends Problem {
  override name = 'ApiError';
  /** HTTP status; 0 where there was no response. */
  readonly status: number;
  constructor(message: string, status: number, options?: ErrorOptions) {
    super(`Kubernetes: ${message}`, { ...options, code: 'KUBECTL_FAILED' });
    this.status = status;
  }
}

/** An object, or a merge patch. */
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
  /** Default: `merge`. */
  readonly patchType?: 'merge' | 'strategic-merge' | 'json' | undefined;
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
 * JSON requests to the API server. The package's typed client costs several times as much for each
 * response, and the lease alone is renewed twice a second. Finding the server and the credentials
 * is still the package's work.
 */
export class Api {
  readonly config: KubeConfig;
  readonly #server: string;
  #agent = newAgent();
  #credentials: Promise<RequestOptions> | undefined;

  constructor(config: KubeConfig) {
    this.config = config;
    this.#server = config.getCurrentCluster()?.server.replace(/\/$/, '') ?? '';
  }

  /**
   * @returns the object or list that the server returns
   * @throws ApiError with the HTTP status, or 0 when there was no response in time
   */
  call<T>(call: Call): Promise<T> {
    return this.#read(call, json) as Promise<T>;
  }

  /** As {@link call}, for a response that is not JSON. */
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
      // A kept connection may lead to a server that is gone. The next request opens another.
      this.close();
      const problem = signal.aborted
        ? `no response within ${deadlineMs} ms`
        : (cause as Error).message;
      const remedy = 'the API server is unavailable, or its address or credentials are wrong';
      throw new ApiError(`${whatOf(call)}: ${problem}; ${remedy}`, 0, { cause });
    }
  }

  /**
   * The events of a watch, on a connection of its own, until the server ends it.
   * @throws ApiError when it is refused or cut, or the signal ends it
   */
  async *watch<T>(path: string, signal: AbortSignal): AsyncGenerator<T, void> {
    const call = { verb: 'get', path } as const;
    try {
      let rest = '';
      for await (const chunk of (await this.#send(call, signal, false)).setEncoding('utf8')) {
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

  /** Ends its connections. Requests in them have time to end, and the next one opens another. */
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

  /** @returns the response, as soon as it begins */
  async #send(call: Call, signal: AbortSignal, agent: Agent | false): Promise<IncomingMessage> {
    const { verb, path, body, patchType = 'merge' } = call;
    const options = await this.credentials(signal);
    const content = body && JSON.stringify(body);
    const headers = {
      ...(options.headers as OutgoingHttpHeaders | undefined),
      accept: call.accept ?? 'application/json, */*',
      // The API server records it as the manager of the fields that a request writes.
      'user-agent': FIELD_MANAGER,
      'content-type': verb === 'patch' ? `application/${patchType}-patch+json` : 'application/json',
      // For a DELETE Node would send the body without its length.
      ...(content !== undefined && { 'content-length': Buffer.byteLength(content) }),
    };
    const isPlain = this.#server.startsWith('http:');
    const sent = (isPlain ? plainRequest : request)(this.#server + path, {
      ...options,
      headers,
      // The package's agent supports proxies, but keeps no connection open.
      agent: isPlain || this.config.getCurrentCluster()?.proxyUrl ? options.agent : agent,
      signal,
      method: METHODS[verb],
    });
    // What goes wrong once the response has begun is thrown to its reader.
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

/** The sentence in the server's response. */
function reasonOf(response: string): string {
  try {
    const { message } = JSON.parse(response) as { readonly message?: string };
    return message ?? response.slice(0, 200);
  } catch {
    return response.slice(0, 200);
  }
}

/** Whether the server responded with that HTTP status. */
export const hasStatus = (error: unknown, status: number): boolean =>
  error instanceof ApiError && error.status === status;
