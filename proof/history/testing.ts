import { checkHistory, type HistoryVerdict } from './check.ts';
import {
  textOf,
  type Action,
  type End,
  type Entry,
  type Invocation,
  type Outcome,
  type HistoryPosition,
  type Shown,
} from './entry.ts';

/** Short ways to write histories for tests. Times are in ms; the table is read at 1000. */

/** One request and its answer; without an end its outcome is unknown. */
export interface Told {
  readonly invoke: Omit<Invocation, 'type' | 'op'>;
  readonly end?: Omit<End, 'op' | 'process'>;
}

/** When something was asked and answered; null: never answered. */
export type Span = readonly [fromMs: number, toMs: number | null];

interface More extends Partial<Omit<Invocation, 'type' | 'op' | 'time' | 'action' | 'newest'>> {
  /** Reads ask for the newest state if nothing else is said. */
  readonly newest?: boolean;
  readonly status?: number;
  readonly type?: Outcome;
  readonly etag?: string;
  readonly fresh?: string;
  readonly rows?: readonly Shown[];
  readonly next?: string;
  /** The id in the answer. */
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

/** A request of any kind, answered as done if nothing else is said. */
export function told(action: Action, [fromMs, toMs]: Span, more: More): Told {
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

/** Creates a row under an id. Rows sort by their names. */
export const create = (span: Span, [id, row, value]: Shown, more: More = {}): Told =>
  told('create', span, { row: row ?? '', value, sold: row ?? '', made: id, ...more });

export const replace = (span: Span, [id, row, value]: Shown, more: More = {}): Told =>
  told('replace', span, { id, row: row ?? '', value, sold: row ?? '', made: id, ...more });

export const remove = (span: Span, id: number, more: More = {}): Told =>
  told('delete', span, { id, ...more });

type MaybeShown = readonly [id: number, row: string, value: number | null];

/** A read of one row; null as its value: not found. */
export const read = (span: Span, [id, row, value]: MaybeShown, more: More = {}): Told => {
  const response =
    value === null ? { status: 404, rows: [] } : { rows: [[id, row, value]] as const };
  return told('read', span, { id, ...response, ...more });
};

export const page = (span: Span, rows: readonly Shown[], more: More = {}): Told =>
  told('page', span, { start: 0, limit: 10, rows, ...more });

/** The text of a history. @param final the rows in the table at the end */
export function linesOf(operations: readonly Told[], final: readonly Shown[]): string {
  const entries = operations.flatMap(({ invoke, end }, index): readonly Entry[] => {
    const op = index + 1;
    const invocation = { type: 'invoke', op, ...invoke } as const;
    return end === undefined ? [invocation] : [invocation, { op, process: invoke.process, ...end }];
  });
  return textOf('drill', entries, { time: 1000, rows: final });
}

export const verdictOf = (operations: readonly Told[], final: readonly Shown[]): HistoryVerdict =>
  checkHistory(linesOf(operations, final));

/** What is wrong, such as `lost: Row a: …`. */
export const wrongIn = (operations: readonly Told[], final: readonly Shown[]): readonly string[] =>
  verdictOf(operations, final).wrong.map(({ kind, text }) => `${kind}: ${text}`);

/** The kinds of what is wrong, each once. */
export const kindsIn = (operations: readonly Told[], final: readonly Shown[]): readonly string[] =>
  [...new Set(verdictOf(operations, final).wrong.map(({ kind }) => kind))].sort();
