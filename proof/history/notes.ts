import type { RowDataPacket } from 'mysql2/promise';
import { API_PATH, HTTP } from '../../common/names.ts';
import type { LoadResponse, LoadRequest } from '../load/client.ts';
import type { Action, End, Entry, Invocation, Outcome, HistoryPosition, Shown } from './entry.ts';

/*
 * Requests and answers as lines of a history. This code knows HTTP, and nothing of the load's
 * plans.
 */

/** Writes down a request that is about to be sent. @returns to be called with its answer */
export type Notes = (process: string, request: LoadRequest) => (response: LoadResponse) => void;

/**
 * Takes notes of a load.
 * @param marker what every address of the load's rows begins with
 * @param now the drill's clock, in milliseconds
 * @param write called with each line
 */
export function takeNotes(marker: string, now: () => number, write: (entry: Entry) => void): Notes {
  let ops = 0;
  return (process, request) => {
    const op = (ops += 1);
    const invocation = invocationOf(marker, { op, process, time: roundedDown(now()) }, request);
    write(invocation);
    return (response) => {
      write(endOf(marker, { op, process, time: roundedUp(now()) }, invocation.action, response));
    };
  };
}

// To a hundredth of a millisecond.
const roundedDown = (ms: number): number => Math.floor(ms * 100) / 100;
const roundedUp = (ms: number): number => Math.ceil(ms * 100) / 100;

type Stamp = Pick<Invocation, 'op' | 'process' | 'time'>;

const idInPath = (path: string): number | undefined => {
  const rest = path.slice(API_PATH.length + 1);
  return /^\d+/.test(rest) ? Number.parseInt(rest, 10) : undefined;
};

/** What a request asks for. */
export function actionOf({ method, path }: LoadRequest): Action {
  if (method === 'GET') return idInPath(path) === undefined ? 'page' : 'read';
  return ({ POST: 'create', PUT: 'replace', DELETE: 'delete' } as const)[method];
}

/** The line of a request. */
export function invocationOf(marker: string, stamp: Stamp, request: LoadRequest): Invocation {
  const { path, body, headers = {} } = request;
  const action = actionOf(request);
  const id = idInPath(path);
  const key = headers[HTTP.idempotencyKey];
  const ifMatch = headers['if-match'];
  const seen = positionIn(headers['cookie']);
  return {
    type: 'invoke',
    ...stamp,
    action,
    ...(id !== undefined && { id }),
    ...(key !== undefined && { key }),
    ...(ifMatch !== undefined && { ifMatch }),
    ...(seen && { seen }),
    ...(headers['cache-control'] === 'no-cache' && { newest: true as const }),
    ...(action === 'page' && pageOf(path)),
    ...(body !== undefined && writtenIn(marker, body)),
  };
}

/** The write that the service's cookie names. */
function positionIn(cookie: string | undefined): HistoryPosition | undefined {
  const pattern = new RegExp(`${HTTP.seenCookie}=(\\d+)\\.(\\d+)\\.`);
  const [, epoch, number] = pattern.exec(cookie ?? '') ?? [];
  return number === undefined ? undefined : [Number(epoch), Number(number)];
}

function pageOf(path: string): Pick<Invocation, 'start' | 'after' | 'limit'> {
  const query = new URL(path, 'http://service').searchParams;
  const after = query.get('after');
  const place = after === null ? { start: Number(query.get('start') ?? 0) } : { after };
  return { ...place, limit: Number(query.get('limit') ?? 10) };
}

function writtenIn(marker: string, body: unknown): Pick<Invocation, 'row' | 'value' | 'sold'> {
  const {
    address,
    land_size: value,
    sold_time: sold,
  } = body as { address: string; land_size: number; sold_time: string };
  return { row: nameIn(marker, address) ?? address, value, sold };
}

/** Whether an address belongs to a load. The marker `a 1` is also the beginning of `a 12`. */
export const isMarked = (marker: string, address: string): boolean =>
  address.startsWith(`${marker} `);

/** A row's name; null for a row of somebody else. */
const nameIn = (marker: string, address: unknown): string | null =>
  typeof address === 'string' && isMarked(marker, address)
    ? address.slice(marker.length + 1)
    : null;

/** A row as the table has it. */
export interface StoredProperty {
  readonly id: number;
  readonly address: string;
  readonly land_size: number | string | null;
}

/** Rows as mysql2 reads them. */
export const storedIn = (rows: readonly RowDataPacket[]): readonly StoredProperty[] =>
  rows.map((row) => ({
    id: Number(row['id']),
    address: String(row['address']),
    land_size: Number(row['land_size']),
  }));

/** Rows of an answer or of the table as a history has them. */
export const shownIn = (marker: string, items: readonly unknown[]): readonly Shown[] =>
  items.map((item) => {
    const { id, address, land_size: value } = (item ?? {}) as Partial<StoredProperty>;
    return [Number(id), nameIn(marker, address), Number(value)];
  });

/** Statuses that say for certain that nothing was written. */
const REFUSALS: ReadonlySet<number> = new Set([400, 404, 412, 413, 415, 422]);

/** The line of an answer, or of its absence. */
export function endOf(marker: string, stamp: Stamp, action: Action, response: LoadResponse): End {
  const isRead = action === 'read' || action === 'page';
  if (response.kind === 'broken') {
    const wasNotSent = response.connection === null;
    return { type: isRead || wasNotSent ? 'fail' : 'unknown', ...stamp, why: response.reason };
  }
  const {
    status,
    headers: { etag, link, 'set-cookie': cookies, [HTTP.freshness]: fresh },
  } = response;
  const body = status < 300 && status !== 204 ? jsonIn(response.text) : null;
  const told = {
    ...stamp,
    status,
    ...(etag !== undefined && { etag }),
    ...(fresh !== undefined && { fresh: String(fresh) }),
  };
  if (body === undefined) return { type: isRead ? 'fail' : 'unknown', ...told, why: 'not JSON' };
  if (isRead) {
    const hasResponse = status === 200 || (action === 'read' && status === 404);
    return hasResponse
      ? { type: 'ok', ...told, ...readIn(marker, body, link) }
      : { type: 'fail', ...told };
  }
  const type: Outcome = status < 300 ? 'ok' : REFUSALS.has(status) ? 'fail' : 'unknown';
  const id = idIn(body);
  const position = positionIn(cookies?.join());
  return { type, ...told, ...(id !== undefined && { id }), ...(position && { position }) };
}

/** The id of a property; undefined for anything else. */
export function idIn(body: unknown): number | undefined {
  const id = (body as { id?: unknown } | null | undefined)?.id;
  return Number.isInteger(id) ? (id as number) : undefined;
}

type Link = string | readonly string[] | undefined;

function readIn(marker: string, body: unknown, link: Link): Pick<End, 'rows' | 'next'> {
  const next = /[?&]after=([^&>]+)[^>]*>;\s*rel="next"/.exec(String(link ?? ''))?.[1];
  const items: readonly unknown[] = body === null ? [] : Array.isArray(body) ? body : [body];
  return { rows: shownIn(marker, items), ...(next !== undefined && { next }) };
}

/** Undefined for text that is not JSON. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}
