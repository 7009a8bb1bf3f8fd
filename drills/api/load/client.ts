import { Agent, request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Connection } from './requests.ts';

/** An HTTP request to the service. */
export interface LoadRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** The path, including the query string. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
}

export interface CompleteResponse {
  readonly kind: 'whole';
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly connection: Connection;
}

/**
 * A complete response, or the reason for its absence. If `connection` is null, nothing was sent.
 */
export type LoadResponse =
  | CompleteResponse
  | { readonly kind: 'broken'; readonly reason: string; readonly connection: Connection | null };

/** The clock and connection counter that all clients of a load share. */
export interface Registry {
  /** The drill's clock, in milliseconds. */
  readonly now: () => number;
  /** Returns the next connection ID. */
  readonly nextConnection: () => number;
}

/**
 * How long a client waits for a TCP connection before trying the next address, if there is one. The
 * value matches the kernel's one-second delay before retransmitting a lost SYN.
 */
export const CONNECT_MS = 1000;

/** A client avoids an address for this time after a failure, in milliseconds. */
const AVOIDED_MS = 10_000;

/** One client's list of service addresses, in order of preference. */
export class Addresses {
  readonly #urls: readonly string[];
  readonly #now: () => number;
  readonly #avoidedUntilMs = new Map<string, number>();

  constructor(urls: readonly string[], now: () => number) {
    this.#urls = urls;
    this.#now = now;
  }

  /** Recently failed addresses are sorted last instead of dropped, because all may have failed. */
  inOrder(): readonly string[] {
    const waitMs = (url: string): number =>
      Math.max(0, (this.#avoidedUntilMs.get(url) ?? 0) - this.#now());
    return this.#urls.toSorted((a, b) => waitMs(a) - waitMs(b));
  }

  avoid(url: string): void {
    this.#avoidedUntilMs.set(url, this.#now() + AVOIDED_MS);
  }
}

/**
 * An HTTP client with one keep-alive connection and one request at a time. If it cannot connect, it
 * tries each of the other addresses once. It never repeats a request that was already sent.
 */
export class Client {
  readonly #addresses: Addresses;
  readonly #timeoutMs: number;
  readonly #registry: Registry;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #connections = new WeakMap<Socket, Connection>();
  /** The address of the current connection. */
  #connected: string | null = null;

  /**
   * @param urls scheme, host and port of each address, the preferred one first
   * @param timeoutMs the timeout for receiving a complete response
   */
  constructor(urls: readonly string[], timeoutMs: number, registry: Registry) {
    this.#addresses = new Addresses(urls, registry.now);
    this.#timeoutMs = timeoutMs;
    this.#registry = registry;
  }

  /** Sends one request. Never throws. */
  async ask(loadRequest: LoadRequest): Promise<LoadResponse> {
    let result: LoadResponse = { kind: 'broken', reason: 'no URL is configured', connection: null };
    const others = this.#addresses.inOrder().filter((url) => url !== this.#connected);
    const urls = this.#connected === null ? others : [this.#connected, ...others];
    for (const url of urls) {
      result = await this.#askAt(url, loadRequest, url === urls.at(-1));
      this.#connected = result.kind === 'whole' ? url : null;
      if (result.kind === 'broken') this.#addresses.avoid(url);
      if (result.connection !== null) break;
    }
    return result;
  }

  close(): void {
    this.#agent.destroy();
  }

  #askAt(
    url: string,
    { method, path, headers, body }: LoadRequest,
    isLast: boolean,
  ): Promise<LoadResponse> {
    const { hostname, port } = new URL(url);
    const payload = body === undefined ? undefined : JSON.stringify(body);
    const { promise, resolve } = Promise.withResolvers<LoadResponse>();
    let connection: Connection | null = null;
    const signal = AbortSignal.timeout(this.#timeoutMs);
    const sent = request({
      host: hostname,
      port,
      path,
      method,
      agent: this.#agent,
      signal,
      headers: { ...headers, ...(payload !== undefined && jsonHeaders(payload)) },
    });
    const broken = (error: NodeJS.ErrnoException): void => {
      const reason = signal.aborted
        ? `no response within ${this.#timeoutMs} ms`
        : (error.code ?? error.message);
      resolve({ kind: 'broken', reason, connection });
    };
    sent.on('socket', (socket) =>
      this.#whenConnected(socket, url, isLast, (made) => {
        connection = made;
      }),
    );
    sent.on('error', broken);
    sent.on('response', (response) => {
      readText(response)
        .then((text) => {
          if (connection === null) throw new Error('Received a response without a connection.');
          const { statusCode: status = 0, headers: responded } = response;
          resolve({ kind: 'whole', status, headers: responded, text, connection });
        })
        .catch(broken);
    });
    sent.end(payload);
    return promise;
  }

  /** Invokes the callback once the socket is connected. No data has been sent before then. */
  #whenConnected(
    socket: Socket,
    address: string,
    isLast: boolean,
    onConnect: (made: Connection) => void,
  ): void {
    const known = this.#connections.get(socket);
    if (known !== undefined) return onConnect(known);
    const giveUp = (): unknown =>
      socket.destroy(new Error(`connect timed out after ${CONNECT_MS} ms`));
    const limit = isLast ? undefined : setTimeout(giveUp, CONNECT_MS);
    const openedMs = this.#registry.now();
    socket.once('close', () => clearTimeout(limit));
    socket.once('connect', () => {
      clearTimeout(limit);
      const { localPort = null } = socket;
      const made = { id: this.#registry.nextConnection(), openedMs, localPort, address };
      this.#connections.set(socket, made);
      onConnect(made);
    });
  }
}

const jsonHeaders = (payload: string): Readonly<Record<string, string | number>> => ({
  'content-type': 'application/json',
  'content-length': Buffer.byteLength(payload),
});

/** Reads the response body. Rejects if it is truncated. */
async function readText(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += String(chunk);
  return text;
}
