import { checkHistory, type HistoryVerdict } from './check.ts';
import {
  formatHistory,
  type Action,
  type End,
  type Entry,
  type Invocation,
  type Outcome,
  type HistoryPosition,
  type ObservedRow,
} from './file-format.ts';

/** Builders for test histories. Times are in milliseconds, and the final table is read at 1000. */

/** One request and its response. Without `end`, its outcome is unknown. */
export interface Exchange {
  readonly invoke: Omit<Invocation, 'type' | 'op'>;
  readonly end?: Omit<End, 'op' | 'process'>;
}

/** The times of a request and its response. `toMs` is null if no response arrived. */
export type Span = readonly [fromMs: number, toMs: number | null];

interface Details extends Partial<Omit<Invocation, 'type' | 'op' | 'time' | 'action' | 'newest'>> {
  /** Whether the request demands the latest state. Defaults to true for reads. */
  readonly newest?: boolean;
  readonly status?: number;
  readonly type?: Outcome;
  readonly etag?: string;
  readonly fresh?: string;
  readonly rows?: readonly ObservedRow[];
  readonly next?: string;
  /** The row ID in the response. */
  readonly made?: number;
  readonly position?: HistoryPosition;
}

const DONE: Readonly<Record<Action, number>> = {
  create: 201,
  replace: 200,
  delete: 204,
  read: 200,
  page: 200,
};

/** Builds an operation of any kind, which succeeds unless `more` overrides that. */
export function exchange(action: Action, [fromMs, toMs]: Span, more: Details): Exchange {
  const isRead = action === 'read' || action === 'page';
  const {
    status = DONE[action],
    type = 'ok',
    etag,
    fresh,
    rows,
    next,
    made,
    position,
    newest = isRead,
    process = 'p',
    ...asked
  } = more;
  const invoke = { process, time: fromMs, action, ...(newest && { newest }), ...asked };
  if (toMs === null) return { invoke };
  const response = {
    ...(etag && { etag }),
    ...(fresh && { fresh }),
    ...(rows && { rows }),
    ...(next && { next }),
    ...(made !== undefined && { id: made }),
    ...(position && { position }),
  };
  return { invoke, end: { type, time: toMs, status, ...response } };
}

/** Builds a request that creates a row with the given ID. Rows sort by name. */
export const create = (span: Span, [id, row, value]: ObservedRow, more: Details = {}): Exchange =>
  exchange('create', span, { row: row ?? '', value, sold: row ?? '', made: id, ...more });

export const replace = (span: Span, [id, row, value]: ObservedRow, more: Details = {}): Exchange =>
  exchange('replace', span, { id, row: row ?? '', value, sold: row ?? '', made: id, ...more });

export const remove = (span: Span, id: number, more: Details = {}): Exchange =>
  exchange('delete', span, { id, ...more });

type MaybeShown = readonly [id: number, row: string, value: number | null];

/** Builds a single-row read. A null value produces a 404. */
export const read = (span: Span, [id, row, value]: MaybeShown, more: Details = {}): Exchange => {
  const response =
    value === null ? { status: 404, rows: [] } : { rows: [[id, row, value]] as const };
  return exchange('read', span, { id, ...response, ...more });
};

export const page = (span: Span, rows: readonly ObservedRow[], more: Details = {}): Exchange =>
  exchange('page', span, { start: 0, limit: 10, rows, ...more });

/**
 * Serializes operations as a history file.
 * @param final the rows in the table at the end
 */
export function linesOf(operations: readonly Exchange[], final: readonly ObservedRow[]): string {
  const entries = operations.flatMap(({ invoke, end }, index): readonly Entry[] => {
    const op = index + 1;
    const invocation = { type: 'invoke', op, ...invoke } as const;
    return end === undefined ? [invocation] : [invocation, { op, process: invoke.process, ...end }];
  });
  return formatHistory('drill', entries, { time: 1000, rows: final });
}

export const verdictOf = (
  operations: readonly Exchange[],
  final: readonly ObservedRow[],
): HistoryVerdict => checkHistory(linesOf(operations, final));

/** Returns the violations as text, such as `lost: Row a: …`. */
export const wrongIn = (
  operations: readonly Exchange[],
  final: readonly ObservedRow[],
): readonly string[] =>
  verdictOf(operations, final).wrong.map(({ kind, text }) => `${kind}: ${text}`);

/** Returns the distinct kinds of violations, sorted. */
export const kindsIn = (
  operations: readonly Exchange[],
  final: readonly ObservedRow[],
): readonly string[] =>
  [...new Set(verdictOf(operations, final).wrong.map(({ kind }) => kind))].sort();
