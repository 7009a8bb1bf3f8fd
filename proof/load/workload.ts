import { API_PATH, HTTP } from '../../common/names.ts';
import { idIn, jsonIn } from '../history/notes.ts';
import type { LoadResponse, LoadRequest, CompleteResponse } from './client.ts';

/** A request that a client is about to send. */
export interface Move {
  readonly request: LoadRequest;
  /** Statuses that do not count as a failure. */
  readonly expected: readonly number[];
  /** Null: a page. */
  readonly row: Row | null;
}

interface Row {
  readonly number: number;
  readonly isContended: boolean;
  /** Null until the answer to its creation. */
  id: number | null;
  /** From the last answer that told it to any client. */
  etag: string | null;
}

/** What one client remembers. Only contenders make use of it. */
interface Memory {
  /** Its last write that was answered, to be repeated with the same key. */
  answered: Move | null;
  /** A write whose outcome is unknown, and how often it was sent. */
  unclear: { readonly move: Move; readonly sent: number } | null;
  /** Path of the page after the last one that it read. */
  nextPage: string | null;
}

/** Writers and readers choose among so many rows, the newest ones. */
const RECENT_ROWS = 256;
/** All contenders write so many rows at a time. */
const CONTENDED_ROWS = 4;
/** A client with an unclear outcome sends its write so often in all. */
const MOST_SENT = 3;

/**
 * Rows sort by the time when they were sold. A later row has an earlier time, so that the first
 * page always changes; contended rows come before all others.
 */
const SOLD_MS = { recent: Date.UTC(1975, 0, 1), contended: Date.UTC(1935, 0, 1) } as const;

/** Somebody else may have deleted the row (404) or replaced it (412). */
const CONTENDED = [404, 412] as const;

/**
 * Decides what clients send. Writers and readers do what most clients of a service do. Contenders
 * look for mistakes: they write the same few rows, with and without conditions, and repeat keys.
 * Every value is written only once, so a value in an answer tells which write made it.
 */
export class Workload {
  readonly #marker: string;
  readonly #random: () => number;
  readonly #recent: Row[] = [];
  readonly #contended: (Row | null)[] = Array.from({ length: CONTENDED_ROWS }, () => null);
  readonly #memories = new Map<string, Memory>();
  #rows = 0;
  #values = 0;
  /** From the last write of any client. */
  #cookie: string | null = null;

  /**
   * @param marker what every address begins with
   * @param random numbers from 0 to below 1
   */
  constructor(marker: string, random: () => number = Math.random) {
    this.#marker = marker;
    this.#random = random;
  }

  /** Mostly a new row, now and then a change of a recent one. */
  write(): Move {
    const dice = this.#random();
    const [row] = dice < 0.3 ? this.#recent.splice(this.#upTo(this.#recent.length), 1) : [];
    if (row === undefined) return this.#create('recent');
    return dice < 0.05 ? this.#delete(row) : this.#replace(row);
  }

  /** A page or one row. Half of the requests have the cookie of a write. */
  read(): Move {
    const headers = this.#random() < 0.5 ? this.#seen() : {};
    const row = this.#random() < 0.5 ? this.#recent[this.#upTo(this.#recent.length)] : undefined;
    return row === undefined ? this.#page(0, headers) : this.#readRow(row, headers);
  }

  /** Anything that could show a mistake. */
  contend(worker: string): Move {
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
    if (dice > 0.72 && memory.answered !== null) return memory.answered;
    if (dice > 0.42) return this.#replace(row, this.#conditions(row), CONTENDED);
    if (dice > 0.38) return this.#delete(row, this.#conditions(row), CONTENDED);
    const isNewest = this.#random() < 0.5;
    return this.#readRow(row, isNewest ? { 'cache-control': 'no-cache' } : this.#seen());
  }

  /** Learns from an answer. */
  answered(worker: string, move: Move, response: LoadResponse): void {
    const { request, row } = move;
    const isClear = response.kind === 'whole' && response.status < 500;
    if (response.kind === 'whole') this.#learn(move, response);
    const memory = this.#memoryOf(worker);
    if (response.kind === 'whole' && row === null) memory.nextPage = nextIn(response);
    const isKeyed = request.headers?.[HTTP.idempotencyKey] !== undefined;
    const sent = (memory.unclear?.sent ?? 0) + 1;
    memory.unclear = !isClear && isKeyed && sent < MOST_SENT ? { move, sent } : null;
    if (isClear && isKeyed) memory.answered = move;
    if (!isClear && memory.unclear === null && request.method === 'POST') this.#giveUp(row);
  }

  #learn({ request, row }: Move, { status, headers, text }: CompleteResponse): void {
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

  /** Another contended row takes its place. */
  #giveUp(row: Row | null): void {
    const place = this.#contended.indexOf(row);
    if (row !== null && place >= 0) this.#contended[place] = null;
  }

  #memoryOf(worker: string): Memory {
    const memory = this.#memories.get(worker) ?? { answered: null, unclear: null, nextPage: null };
    this.#memories.set(worker, memory);
    return memory;
  }

  /** A whole number from 0 to below the count. */
  #upTo(count: number): number {
    return Math.floor(this.#random() * count);
  }

  #create(kind: keyof typeof SOLD_MS): Move & { readonly row: Row } {
    this.#rows += 1;
    const isContended = kind === 'contended';
    const row: Row = { number: this.#rows, isContended, id: null, etag: null };
    const headers = this.#key(isContended ? 1 : 0.5);
    const request = { method: 'POST', path: API_PATH, headers, body: this.#body(row) } as const;
    return { request, expected: [201], row };
  }

  #replace(row: Row, headers = {}, others: readonly number[] = []): Move {
    const request = { method: 'PUT', path: pathOf(row), headers, body: this.#body(row) } as const;
    return { request, expected: [200, ...others], row };
  }

  #delete(row: Row, headers = {}, others: readonly number[] = []): Move {
    return {
      request: { method: 'DELETE', path: pathOf(row), headers },
      expected: [204, ...others],
      row,
    };
  }

  #readRow(row: Row, headers: LoadRequest['headers'] = {}): Move {
    return { request: { method: 'GET', path: pathOf(row), headers }, expected: [200, 404], row };
  }

  #page(start: number, headers: LoadRequest['headers'] = {}): Move {
    const path = `${API_PATH}?start=${start}&limit=${1 + this.#upTo(20)}`;
    return { request: { method: 'GET', path, headers }, expected: [200], row: null };
  }

  /** The first page, one further down, or the one after the last. */
  #anyPage({ nextPage }: Memory): Move {
    const dice = this.#random();
    const page = this.#page(dice < 0.5 ? 0 : this.#upTo(50), this.#seen());
    if (dice < 0.7 || nextPage === null) return page;
    return { ...page, request: { ...page.request, path: nextPage } };
  }

  #seen(): Readonly<Record<string, string>> {
    return this.#cookie === null ? {} : { cookie: this.#cookie };
  }

  /** A key of the client's own, for a share of the requests. nginx makes one for the others. */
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
