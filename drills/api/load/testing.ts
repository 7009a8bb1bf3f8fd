import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { API_PATH, HTTP } from '../../../common/names.ts';
import type { Action } from '../history/file-format.ts';
import type { Connection, Requests, TimedRequest } from './requests.ts';

/** A request that did not fail. */
export const request = (action: Action, startedMs: number, endedMs: number): TimedRequest => ({
  action,
  worker: 'writer-0',
  startedMs,
  endedMs,
  failure: null,
  connection: null,
});

/** Builds a failed create request. */
export const failed = (
  startedMs: number,
  endedMs: number,
  on: Connection | null = null,
): TimedRequest => ({
  ...request('create', startedMs, endedMs),
  failure: 'ECONNRESET',
  connection: on,
});

export const connection = (
  localPort: number,
  openedMs: number,
  address = 'http://127.0.0.1:8000',
): Connection => ({ id: localPort, localPort, openedMs, address });

/** The requests of a load that ran for a second. */
export const requestsOf = (...all: readonly TimedRequest[]): Requests => ({
  startedMs: 0,
  endedMs: 1000,
  all,
});

interface Property {
  readonly id: number;
  readonly address: string;
  readonly land_size: number;
  readonly sold_time: string;
}

/** Bugs that tests can inject into {@link MemoryService}. */
export interface Faults {
  /** Responds with 201 without storing the row. */
  readonly forget?: (address: string) => boolean;
  /** Responds with 201 and stores the row twice. */
  readonly double?: (address: string) => boolean;
  /** Stores the row, and closes the connection without responding. */
  readonly hangUp?: (address: string) => boolean;
  /** Caches each page forever after its first request. */
  readonly stale?: boolean;
  /** Ignores idempotency keys, so that a repeated request is applied again. */
  readonly forgetKeys?: boolean;
  /** Acknowledges every nth update or delete without applying it. */
  readonly idle?: number;
}

/** An in-memory implementation of the HTTP API, for testing the load generator and the checks. */
export class MemoryService {
  readonly #faults: Faults;
  readonly #rows = new Map<number, Property>();
  readonly #oldPages = new Map<string, readonly Property[]>();
  readonly #server: Server;
  readonly #responses = new Map<string, readonly [number, Property | undefined]>();
  #lastId = 0;
  #changes = 0;

  private constructor(faults: Faults) {
    this.#faults = faults;
    this.#server = createServer((incoming, response) => {
      this.#respond(incoming, response).catch(() => response.destroy());
    });
  }

  static async start(faults: Faults = {}): Promise<MemoryService> {
    const service = new MemoryService(faults);
    service.#server.listen(0, '127.0.0.1');
    await once(service.#server, 'listening');
    return service;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  get properties(): readonly Property[] {
    return [...this.#rows.values()];
  }

  /** Deletes a row to simulate data loss. */
  forget(id: number): void {
    this.#rows.delete(id);
  }

  async stop(): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
    await once(this.#server, 'close');
  }

  async #respond(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, search, searchParams } = new URL(incoming.url ?? '', this.url);
    const id = Number(pathname.slice(API_PATH.length + 1));
    if (incoming.method === 'GET' && id === 0) {
      return send(response, 200, this.#page(search, Number(searchParams.get('limit'))));
    }
    const key =
      incoming.method === 'GET' ? undefined : incoming.headers[HTTP.idempotencyKey]?.toString();
    const known = this.#faults.forgetKeys === true ? undefined : this.#responses.get(key ?? '');
    const body =
      incoming.method === 'POST' || incoming.method === 'PUT'
        ? ((await json(incoming)) as Property)
        : undefined;
    const result =
      known ??
      (incoming.method === 'POST' && body !== undefined
        ? this.#create(body)
        : this.#one(incoming, id, body));
    if (key !== undefined) this.#responses.set(key, result);
    const isCreated = incoming.method === 'POST' && body !== undefined;
    if (isCreated && this.#faults.hangUp?.(body.address) === true) response.destroy();
    else send(response, ...result);
  }

  #create(body: Property): readonly [number, Property] {
    const copies = this.#faults.double?.(body.address) === true ? 2 : 1;
    for (let copy = 0; copy < copies; copy += 1) {
      this.#lastId += 1;
      if (this.#faults.forget?.(body.address) === true) continue;
      this.#rows.set(this.#lastId, { ...body, id: this.#lastId });
    }
    return [201, { ...body, id: this.#lastId }];
  }

  #one(
    { method, headers }: IncomingMessage,
    id: number,
    body: Property | undefined,
  ): readonly [number, Property | undefined] {
    const known = this.#rows.get(id);
    const expected = headers['if-match'];
    if (known === undefined) return [404, undefined];
    if (method === 'GET') return [200, known];
    if (expected !== undefined && expected !== etagOf(known)) return [412, undefined];
    this.#changes += 1;
    const isIdle = this.#changes % (this.#faults.idle ?? Infinity) === 0;
    if (body === undefined && !isIdle) this.#rows.delete(id);
    if (body !== undefined && !isIdle) this.#rows.set(id, { ...body, id });
    return body === undefined ? [204, undefined] : [200, { ...body, id }];
  }

  #page(query: string, limit: number): readonly Property[] {
    const now = this.properties
      .toSorted((a, b) => a.sold_time.localeCompare(b.sold_time))
      .slice(0, limit);
    if (this.#faults.stale !== true) return now;
    return this.#oldPages.getOrInsert(query, now);
  }
}

type Body = Property | readonly Property[] | undefined;

function send(response: ServerResponse, status: number, body: Body): void {
  const etag = body !== undefined && 'id' in body ? { etag: etagOf(body) } : {};
  response.writeHead(status, { 'content-type': 'application/json', ...etag });
  const sent = body ?? (status >= 400 ? { status } : undefined);
  response.end(sent === undefined ? undefined : JSON.stringify(sent));
}

const etagOf = ({ id, land_size: value }: Property): string => `"${id}-${value}"`;
