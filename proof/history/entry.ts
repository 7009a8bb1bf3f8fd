import type { News } from '../../dashboard/protocol.ts';

/**
 * A history as JSON lines: a head, then a line for each request and a line for its answer, and at
 * the end the rows that the table holds. Times are milliseconds on the drill's clock. A request's
 * start is rounded down and its end up, so that requests which overlapped still overlap here.
 */

/** What a client can ask for. `page`: several rows, in the order of the list. */
export type Action = 'create' | 'replace' | 'delete' | 'read' | 'page';

/** `ok`: done. `fail`: certainly not done. `unknown`: done, not done, or still to come. */
export type Outcome = 'ok' | 'fail' | 'unknown';

/**
 * A row in an answer or in the table. Its name is what its address says after the marker; null: it
 * does not belong to this history.
 */
export type Shown = readonly [id: number, name: string | null, value: number];

/** The first line. */
interface Head {
  readonly type: 'head';
  /** Every address of this history's rows begins with it. */
  readonly marker: string;
}

/** A write's place among all writes, as the service's cookie tells it. */
export type HistoryPosition = readonly [epoch: number, number: number];

/** A request is sent. */
export interface Invocation {
  readonly type: 'invoke';
  /** Number of the request, from 1. */
  readonly op: number;
  /** The client. It sends one request at a time. */
  readonly process: string;
  readonly time: number;
  readonly action: Action;
  /** Of a creation or replacement: the row's name, its value, and the time by which it sorts. */
  readonly row?: string;
  readonly value?: number;
  readonly sold?: string;
  /** Of a request for one row by its id. */
  readonly id?: number;
  /** The client's idempotency key. */
  readonly key?: string;
  /** The ETag of a conditional write. */
  readonly ifMatch?: string;
  /** The write whose cookie the request carries. */
  readonly seen?: HistoryPosition;
  /** The request says `Cache-Control: no-cache`. */
  readonly newest?: true;
  /** Of a page: offset or cursor, and the number of rows asked for. */
  readonly start?: number;
  readonly after?: string;
  readonly limit?: number;
}

/** A request has ended. If this line is missing, its outcome is unknown. */
export interface End {
  readonly type: Outcome;
  readonly op: number;
  readonly process: string;
  readonly time: number;
  /** HTTP status; absent when no whole answer came. */
  readonly status?: number;
  /** Why none came. */
  readonly why?: string;
  /** Of a write's answer. */
  readonly id?: number;
  readonly position?: HistoryPosition;
  readonly etag?: string;
  /** Of a read: all rows in the answer, in its order; none for 404. */
  readonly rows?: readonly Shown[];
  /** Of a page: the cursor of the next one. */
  readonly next?: string;
  /** The header `X-Freshness`: why the answer may be old. */
  readonly fresh?: string;
}

/** The last line: all rows of this history on the primary. */
export interface Final {
  readonly type: 'final';
  readonly time: number;
  readonly rows: readonly Shown[];
}

/** What the live page was told: it can show the drill again. No check needs it. */
interface Filmed {
  readonly type: 'news';
  readonly news: News;
}

export type Entry = Head | Invocation | End | Final | Filmed;

/** A whole history. */
export interface Lines {
  readonly head: Head;
  readonly invocations: readonly Invocation[];
  /** By number of the request. */
  readonly ends: ReadonlyMap<number, End>;
  readonly final: Final;
}

const ENDS: ReadonlySet<string> = new Set<Outcome>(['ok', 'fail', 'unknown']);

/**
 * Reads a history.
 * @param text JSON lines
 * @throws Error that names the bad line, or what is missing
 */
export function parseLines(text: string): Lines {
  const entries = text
    .split('\n')
    .flatMap((line, index) => (line === '' ? [] : [entryIn(line, index + 1)]));
  const [head] = entries;
  const final = entries.at(-1);
  if (head?.type !== 'head') {
    throw new Error(
      'Reading the history failed: its header line is missing. The file is truncated, is not a drill history, or is from holdfast 0.1.0.',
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

/** The text of a history, whose head and last line are added here. */
export function textOf(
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
