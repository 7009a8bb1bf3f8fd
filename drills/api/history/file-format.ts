import type { DashboardEvent } from '../../../dashboard/protocol.ts';

/**
 * The history file format, in JSON lines: a header, one line per request and per response, and
 * finally the table's rows. Times are milliseconds on the drill's clock. A request's start is
 * rounded down and its end up, so that rounding preserves overlaps.
 */

/** The type of a request. `page` lists several rows in sort order. */
export type Action = 'create' | 'replace' | 'delete' | 'read' | 'page';

/**
 * `ok`: applied. `fail`: definitely not applied. `unknown`: may have been or may still be applied.
 */
export type Outcome = 'ok' | 'fail' | 'unknown';

/**
 * A test row in a response or in the table. `name` is the `address` column without the prefix that
 * marks this test run's rows, or null if the address lacks that prefix.
 */
export type ObservedRow = readonly [id: number, name: string | null, value: number];

/** The header line of a history file. */
interface Head {
  readonly type: 'head';
  /** The prefix of the `address` column that identifies the rows written by this test run. */
  readonly marker: string;
}

/** A write's position in the commit order, taken from the service's cookie. */
export type HistoryPosition = readonly [epoch: number, number: number];

/** Records that a request was sent. */
export interface Invocation {
  readonly type: 'invoke';
  /** Number of the request, from 1. */
  readonly op: number;
  /** The name of the test client. Each client sends one request at a time. */
  readonly process: string;
  readonly time: number;
  readonly action: Action;
  /** For `create` and `replace`: the row's name, its value, and its sort key (`sold_time`). */
  readonly row?: string;
  readonly value?: number;
  readonly sold?: string;
  /** The row ID, if the request addresses a single row. */
  readonly id?: number;
  /** The client's idempotency key. */
  readonly key?: string;
  /** The ETag of a conditional write. */
  readonly ifMatch?: string;
  /** The write position in the request's read-your-writes cookie. */
  readonly seen?: HistoryPosition;
  /** Set if the request has `Cache-Control: no-cache`. */
  readonly newest?: true;
  /** For `page`: the offset (`start`) or cursor (`after`), and the page size (`limit`). */
  readonly start?: number;
  readonly after?: string;
  readonly limit?: number;
}

/** Records the end of a request. A request without such an entry has an unknown outcome. */
export interface End {
  readonly type: Outcome;
  readonly op: number;
  readonly process: string;
  readonly time: number;
  /** The HTTP status. Omitted if no complete response arrived. */
  readonly status?: number;
  /** The reason why no usable response arrived. */
  readonly why?: string;
  /** The row ID that a write returned. */
  readonly id?: number;
  readonly position?: HistoryPosition;
  readonly etag?: string;
  /** The rows that a read returned, in order. Empty for a 404. */
  readonly rows?: readonly ObservedRow[];
  /** The cursor of the next page, for a `page` request. */
  readonly next?: string;
  /** The `X-Freshness` header, which gives the reason why the response may be stale. */
  readonly fresh?: string;
}

/** The last line of a history file. It lists the test run's rows as read from the primary. */
export interface Final {
  readonly type: 'final';
  readonly time: number;
  readonly rows: readonly ObservedRow[];
}

/** A dashboard event, recorded so that the drill can be replayed. The checks ignore it. */
interface RecordedEvent {
  readonly type: 'news';
  readonly news: DashboardEvent;
}

export type Entry = Head | Invocation | End | Final | RecordedEvent;

/** A parsed history file. */
export interface ParsedHistory {
  readonly head: Head;
  readonly invocations: readonly Invocation[];
  /** The outcomes by request number. */
  readonly ends: ReadonlyMap<number, End>;
  readonly final: Final;
}

const ENDS: ReadonlySet<string> = new Set<Outcome>(['ok', 'fail', 'unknown']);

/**
 * Reads a history.
 * @param text JSON lines
 * @throws Error that names the bad line, or what is missing
 */
export function parseHistory(text: string): ParsedHistory {
  const entries = text
    .split('\n')
    .flatMap((line, index) => (line === '' ? [] : [entryIn(line, index + 1)]));
  const [head] = entries;
  const final = entries.at(-1);
  if (head?.type !== 'head') {
    throw new Error(
      'Reading the history failed: its header line is missing. The file is truncated, or is not a drill history.',
    );
  }
  if (final?.type !== 'final') {
    throw new Error(
      'Reading the history failed: its last line is missing. The drill was interrupted, or the file is truncated.',
    );
  }
  const ends = new Map<number, End>();
  for (const entry of entries) if (isEnd(entry)) ends.set(entry.op, entry);
  return { head, invocations: entries.filter((entry) => entry.type === 'invoke'), ends, final };
}

/** Serializes a history, adding its header and final line. */
export function formatHistory(
  marker: string,
  entries: readonly Entry[],
  final: Omit<Final, 'type'>,
): string {
  const all: readonly Entry[] = [{ type: 'head', marker }, ...entries, { type: 'final', ...final }];
  return all.map((entry) => `${JSON.stringify(entry)}\n`).join('');
}

export const isEnd = (entry: Entry): entry is End => ENDS.has(entry.type);

function entryIn(line: string, number: number): Entry {
  try {
    return JSON.parse(line) as Entry;
  } catch (error) {
    throw new Error(`Reading the history failed: line ${number} is not JSON.`, { cause: error });
  }
}
