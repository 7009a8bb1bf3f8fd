import { API_PATH, HTTP } from '../../../common/names.ts';
import { idIn, jsonIn } from '../history/record-requests.ts';
import type { LoadResponse, LoadRequest, CompleteResponse } from './client.ts';

/** A request that a client is about to send. */
export interface PlannedRequest {
  readonly request: LoadRequest;
  /** Statuses that do not count as a failure. */
  readonly expected: readonly number[];
  /** The target row, or null for a page request. */
  readonly row: Row | null;
}

interface Row {
  readonly number: number;
  readonly isContended: boolean;
  /** Null until the create request has returned. */
  id: number | null;
  /** The latest ETag that any client has received for this row. */
  etag: string | null;
}

/** Per-client state. Only contenders, the clients that compete to write the same rows, use it. */
interface ClientState {
  /** The client's last write that got a response, to be repeated with the same idempotency key. */
  completed: PlannedRequest | null;
  /** A write whose outcome is unknown, and how often it was sent. */
  unclear: { readonly move: PlannedRequest; readonly sent: number } | null;
  /** The path of the next page, from the client's last page response. */
  nextPage: string | null;
}

/** The number of most recent rows from which writers and readers choose. */
const RECENT_ROWS = 256;
/** The number of rows that the competing clients (contenders) write at any one time. */
const CONTENDED_ROWS = 4;
/** The maximum number of attempts for a write whose outcome is unknown. */
const MOST_SENT = 3;

/**
 * The starting values of `sold_time`, by which the API sorts its list. Each new row gets an earlier
 * time than the last, so that the list's first page keeps changing. The rows that several clients
 * compete to write (`contended`) sort first.
 */
const SOLD_MS = { recent: Date.UTC(1975, 0, 1), contended: Date.UTC(1935, 0, 1) } as const;

/** Expected statuses for a contended row: another client deleted it (404) or replaced it (412). */
const CONTENDED = [404, 412] as const;

/**
 * Chooses the requests for three kinds of test client. Writers and readers behave like typical
 * clients. Contenders try to expose consistency bugs: they all write the same few rows, with and
 * without If-Match, and reuse idempotency keys. Every written value is unique, so any value in a
 * response can be traced to one write.
 */
export class Workload {
  readonly #marker: string;
  readonly #random: () => number;
  readonly #recent: Row[] = [];
  readonly #contended: (Row | null)[] = Array.from({ length: CONTENDED_ROWS }, () => null);
  readonly #memories = new Map<string, ClientState>();
  #rows = 0;
  #values = 0;
  /** The read-your-writes cookie from the latest write of any client. */
  #cookie: string | null = null;

  /**
   * @param marker the prefix of the `address` column in every row
   * @param random returns numbers in [0, 1)
   */
  constructor(marker: string, random: () => number = Math.random) {
    this.#marker = marker;
    this.#random = random;
  }

  /**
   * Chooses a writer's request: usually a create, sometimes an update or delete of a recent row.
   */
  write(): PlannedRequest {
    const dice = this.#random();
    const [row] = dice < 0.3 ? this.#recent.splice(this.#upTo(this.#recent.length), 1) : [];
    if (row === undefined) return this.#create('recent');
    return dice < 0.05 ? this.#delete(row) : this.#replace(row);
  }

  /**
   * Chooses a reader's request: a page or one row. Half of them carry the latest write's cookie.
   */
  read(): PlannedRequest {
    const headers = this.#random() < 0.5 ? this.#seen() : {};
    const row = this.#random() < 0.5 ? this.#recent[this.#upTo(this.#recent.length)] : undefined;
    return row === undefined ? this.#page(0, headers) : this.#readRow(row, headers);
  }

  /**
   * Chooses the next request for a client that competes for the same rows as others: a retry, a
   * conflicting write, or a read that may expose a bug.
   */
  contend(worker: string): PlannedRequest {
    const memory = this.#memoryOf(worker);
    if (memory.unclear !== null) return memory.unclear.move;
    const place = this.#upTo(CONTENDED_ROWS);
    const row = this.#contended[place] ?? null;
    if (row === null) {
      const created = this.#create('contended');
      this.#contended[place] = created.row;
      return created;
    }
    const dice = this.#random();
    if (row.id === null || dice > 0.84) return this.#anyPage(memory);
    if (dice > 0.72 && memory.completed !== null) return memory.completed;
    if (dice > 0.42) return this.#replace(row, this.#conditions(row), CONTENDED);
    if (dice > 0.38) return this.#delete(row, this.#conditions(row), CONTENDED);
    const isNewest = this.#random() < 0.5;
    return this.#readRow(row, isNewest ? { 'cache-control': 'no-cache' } : this.#seen());
  }

  /** Updates the workload's state from a response. */
  onResponse(worker: string, move: PlannedRequest, response: LoadResponse): void {
    const { request, row } = move;
    const isClear = response.kind === 'whole' && response.status < 500;
    if (response.kind === 'whole') this.#learn(move, response);
    const memory = this.#memoryOf(worker);
    if (response.kind === 'whole' && row === null) memory.nextPage = nextIn(response);
    const isKeyed = request.headers?.[HTTP.idempotencyKey] !== undefined;
    const sent = (memory.unclear?.sent ?? 0) + 1;
    memory.unclear = !isClear && isKeyed && sent < MOST_SENT ? { move, sent } : null;
    if (isClear && isKeyed) memory.completed = move;
    if (!isClear && memory.unclear === null && request.method === 'POST') this.#giveUp(row);
  }

  #learn({ request, row }: PlannedRequest, { status, headers, text }: CompleteResponse): void {
    const cookie = headers['set-cookie']?.find((one) => one.startsWith(`${HTTP.seenCookie}=`));
    this.#cookie = cookie?.split(';')[0] ?? this.#cookie;
    if (row === null) return;
    if (request.method === 'POST' && status === 201) row.id ??= idIn(jsonIn(text)) ?? null;
    row.etag = headers.etag ?? row.etag;
    if (status === 404 || status === 204) this.#giveUp(row);
    if (row.isContended || row.id === null || request.body === undefined || status > 201) return;
    this.#recent.push(row);
    if (this.#recent.length > RECENT_ROWS) this.#recent.shift();
  }

  /** Retires a contended row, so that a new row takes its slot. */
  #giveUp(row: Row | null): void {
    const place = this.#contended.indexOf(row);
    if (row !== null && place >= 0) this.#contended[place] = null;
  }

  #memoryOf(worker: string): ClientState {
    return this.#memories.getOrInsertComputed(worker, () => ({
      completed: null,
      unclear: null,
      nextPage: null,
    }));
  }

  /** Returns a random integer in [0, count). */
  #upTo(count: number): number {
    return Math.floor(this.#random() * count);
  }

  #create(kind: keyof typeof SOLD_MS): PlannedRequest & { readonly row: Row } {
    this.#rows += 1;
    const isContended = kind === 'contended';
    const row: Row = { number: this.#rows, isContended, id: null, etag: null };
    const headers = this.#key(isContended ? 1 : 0.5);
    const request = { method: 'POST', path: API_PATH, headers, body: this.#body(row) } as const;
    return { request, expected: [201], row };
  }

  #replace(row: Row, headers = {}, others: readonly number[] = []): PlannedRequest {
    const request = { method: 'PUT', path: pathOf(row), headers, body: this.#body(row) } as const;
    return { request, expected: [200, ...others], row };
  }

  #delete(row: Row, headers = {}, others: readonly number[] = []): PlannedRequest {
    return {
      request: { method: 'DELETE', path: pathOf(row), headers },
      expected: [204, ...others],
      row,
    };
  }

  #readRow(row: Row, headers: LoadRequest['headers'] = {}): PlannedRequest {
    return { request: { method: 'GET', path: pathOf(row), headers }, expected: [200, 404], row };
  }

  #page(start: number, headers: LoadRequest['headers'] = {}): PlannedRequest {
    const path = `${API_PATH}?start=${start}&limit=${1 + this.#upTo(20)}`;
    return { request: { method: 'GET', path, headers }, expected: [200], row: null };
  }

  /** Requests the first page, a random offset, or the page after the one that was last read. */
  #anyPage({ nextPage }: ClientState): PlannedRequest {
    const dice = this.#random();
    const page = this.#page(dice < 0.5 ? 0 : this.#upTo(50), this.#seen());
    if (dice < 0.7 || nextPage === null) return page;
    return { ...page, request: { ...page.request, path: nextPage } };
  }

  #seen(): Readonly<Record<string, string>> {
    return this.#cookie === null ? {} : { cookie: this.#cookie };
  }

  /**
   * Returns an idempotency key header with probability `share`. nginx generates a key for requests
   * that have none.
   */
  #key(share: number): Readonly<Record<string, string>> {
    this.#values += 1;
    return this.#random() < share
      ? { [HTTP.idempotencyKey]: `${this.#marker}/${this.#values}` }
      : {};
  }

  #conditions({ etag }: Row): Readonly<Record<string, string>> {
    return {
      ...this.#key(0.7),
      ...(etag !== null && this.#random() < 0.5 && { 'if-match': etag }),
    };
  }

  #body({ number, isContended }: Row): unknown {
    this.#values += 1;
    const soldMs = (isContended ? SOLD_MS.contended : SOLD_MS.recent) - number * 1000;
    return {
      address: `${this.#marker} ${number}`,
      suburb_name: 'Drill',
      property_type: 'House',
      land_size: this.#values,
      price: 100_000,
      sold_time: new Date(soldMs).toISOString().replace('.000Z', '+00:00'),
    };
  }
}

const pathOf = ({ id }: Row): string => `${API_PATH}/${id ?? ''}`;

const nextIn = ({ headers }: CompleteResponse): string | null =>
  /<([^>]+)>;\s*rel="next"/.exec(String(headers['link'] ?? ''))?.[1] ?? null;
