import type { RowDataPacket } from 'mysql2/promise';
import { API_PATH, HTTP } from '../../../common/names.ts';
import type { LoadResponse, LoadRequest } from '../load/client.ts';
import type {
  Action,
  End,
  Entry,
  Invocation,
  Outcome,
  HistoryPosition,
  ObservedRow,
} from './file-format.ts';

/* Converts HTTP requests and responses to history entries, independently of the workload. */

/**
 * Records a request that is about to be sent.
 * @returns a function that records its response
 */
export type RequestRecorder = (
  process: string,
  request: LoadRequest,
) => (response: LoadResponse) => void;

/**
 * Creates the history recorder for a workload.
 * @param marker the prefix of the `address` column in the workload's rows
 * @param now the drill's clock, in milliseconds
 * @param write called with each entry
 */
export function recordRequests(
  marker: string,
  now: () => number,
  write: (entry: Entry) => void,
): RequestRecorder {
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

// Times are rounded to 0.01 ms.
const roundedDown = (ms: number): number => Math.floor(ms * 100) / 100;
const roundedUp = (ms: number): number => Math.ceil(ms * 100) / 100;

type Stamp = Pick<Invocation, 'op' | 'process' | 'time'>;

const idInPath = (path: string): number | undefined => {
  const rest = path.slice(API_PATH.length + 1);
  return /^\d+/.test(rest) ? Number.parseInt(rest, 10) : undefined;
};

/** Classifies a request by its method and path. */
export function actionOf({ method, path }: LoadRequest): Action {
  if (method === 'GET') return idInPath(path) === undefined ? 'page' : 'read';
  return ({ POST: 'create', PUT: 'replace', DELETE: 'delete' } as const)[method];
}

/** Builds the history entry for a request. */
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

/** Parses the write position from the service's read-your-writes cookie. */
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

/**
 * Whether a row's `address` column starts with `marker`, which identifies a test run's rows. A
 * space must follow, so that the marker `a 1` does not match `a 12`.
 */
export const isMarked = (marker: string, address: string): boolean =>
  address.startsWith(`${marker} `);

/** Extracts a row's name from its `address` column. Returns null for rows of other workloads. */
const nameIn = (marker: string, address: unknown): string | null =>
  typeof address === 'string' && isMarked(marker, address)
    ? address.slice(marker.length + 1)
    : null;

/** A row of the `property` table. */
export interface StoredProperty {
  readonly id: number;
  readonly address: string;
  readonly land_size: number | string | null;
}

/** Converts mysql2 result rows to typed rows. */
export const storedIn = (rows: readonly RowDataPacket[]): readonly StoredProperty[] =>
  rows.map((row) => ({
    id: Number(row['id']),
    address: String(row['address']),
    land_size: Number(row['land_size']),
  }));

/** Converts rows from a response or from the table to the history format. */
export const observedRows = (marker: string, items: readonly unknown[]): readonly ObservedRow[] =>
  items.map((item) => {
    const { id, address, land_size: value } = (item ?? {}) as Partial<StoredProperty>;
    return [Number(id), nameIn(marker, address), Number(value)];
  });

/** The HTTP statuses that guarantee that nothing was written. */
const REFUSALS: ReadonlySet<number> = new Set([400, 404, 412, 413, 415, 422]);

/** Builds the history entry for a response or a failed connection. */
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
  const common = {
    ...stamp,
    status,
    ...(etag !== undefined && { etag }),
    ...(fresh !== undefined && { fresh: String(fresh) }),
  };
  if (body === undefined) return { type: isRead ? 'fail' : 'unknown', ...common, why: 'not JSON' };
  if (isRead) {
    const hasResponse = status === 200 || (action === 'read' && status === 404);
    return hasResponse
      ? { type: 'ok', ...common, ...readIn(marker, body, link) }
      : { type: 'fail', ...common };
  }
  const type: Outcome = status < 300 ? 'ok' : REFUSALS.has(status) ? 'fail' : 'unknown';
  const id = idIn(body);
  const position = positionIn(cookies?.join());
  return { type, ...common, ...(id !== undefined && { id }), ...(position && { position }) };
}

/** Returns the integer `id` in a response body, or undefined if it has none. */
export function idIn(body: unknown): number | undefined {
  const id = (body as { id?: unknown } | null | undefined)?.id;
  return Number.isInteger(id) ? (id as number) : undefined;
}

type Link = string | readonly string[] | undefined;

function readIn(marker: string, body: unknown, link: Link): Pick<End, 'rows' | 'next'> {
  const next = /[?&]after=([^&>]+)[^>]*>;\s*rel="next"/.exec(String(link ?? ''))?.[1];
  const items: readonly unknown[] = body === null ? [] : Array.isArray(body) ? body : [body];
  return { rows: observedRows(marker, items), ...(next !== undefined && { next }) };
}

/** Parses JSON, and returns undefined if it is invalid. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}
