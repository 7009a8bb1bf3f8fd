import type { End, Invocation, Lines, Outcome, HistoryPosition, Shown } from './entry.ts';
import type { Wrong } from './wrong.ts';

/** A write as the checks see it: all attempts under one idempotency key are one write. */
export interface Write {
  readonly row: string;
  /** Null: a deletion. */
  readonly value: number | null;
  readonly isCreation: boolean;
  /** The time by which its row sorts; null: a deletion. */
  readonly sold: string | null;
  readonly ifMatch: string | null;
  readonly outcome: Outcome;
  /** Null: no whole answer came. */
  readonly status: number | null;
  readonly startMs: number;
  /** Infinity: the outcome is unknown, so it may still happen. */
  readonly endMs: number;
  /** Null: no answer told it. */
  readonly position: HistoryPosition | null;
}

/** An answer that shows rows. */
export interface Read {
  /** For messages, such as `read 12 of reader-3`. */
  readonly name: string;
  readonly startMs: number;
  readonly endMs: number;
  /** The row that was asked for by its id; null: a page. */
  readonly row: string | null;
  /** In the order of the answer; none: not found. */
  readonly shown: readonly Shown[];
  /** Why the answer may be old; null: it must not be. */
  readonly fresh: string | null;
  /** The write whose cookie the request carried. */
  readonly seen: HistoryPosition | null;
  /** Whether it asked for the newest state. */
  readonly newest: boolean;
  readonly page: PageAsked | null;
}

interface PageAsked {
  /** Null: by cursor. */
  readonly start: number | null;
  /** The cursor; null: by offset. */
  readonly after: string | null;
  readonly limit: number;
  /** Cursor of the page behind it; null: this is the last. */
  readonly next: string | null;
}

/** Everything that the checks look at. */
export interface Operations {
  readonly marker: string;
  readonly writes: readonly Write[];
  readonly reads: readonly Read[];
  /** The rows that the table holds at the end, and when they were read. */
  readonly final: readonly Shown[];
  readonly finalMs: number;
  /** The value that each ETag stands for, by {@link etagOf}. */
  readonly etags: ReadonlyMap<string, number>;
  /** Answers that contradict each other, whatever their order. */
  readonly contradictions: readonly Wrong[];
}

/** Key of an ETag: two rows may have the same one. */
export const etagOf = (row: string, etag: string): string => `${row}\n${etag}`;

/** Puts the lines of a history together. */
export function operationsIn(lines: Lines): Operations {
  const names = new Names(lines);
  const attempts = lines.invocations.map((invocation) => ({
    invocation,
    end: lines.ends.get(invocation.op),
  }));
  const writes = attempts.filter(
    ({ invocation: { action } }) => action !== 'read' && action !== 'page',
  );
  const byKey = [...Map.groupBy(writes, ({ invocation: { key, op } }) => key ?? op).values()];
  return {
    marker: lines.head.marker,
    writes: byKey.flatMap((group) => writeOf(names, group)),
    reads: attempts.flatMap((attempt) => readOf(names, attempt)),
    final: lines.final.rows,
    finalMs: lines.final.time,
    etags: etagsIn(names, attempts),
    contradictions: [...names.contradictions, ...byKey.flatMap(differentResponses)],
  };
}

interface Attempt {
  readonly invocation: Invocation;
  readonly end: End | undefined;
}

/** Which row each id stands for. */
class Names {
  readonly #rows = new Map<number, string>();
  readonly #ids = new Map<string, number>();
  readonly #contradictions = new Set<string>();

  constructor({ invocations, ends, final }: Lines) {
    for (const { op, action, row } of invocations) {
      const end = ends.get(op);
      const isCreated = action === 'create' && end?.type === 'ok';
      if (isCreated && row !== undefined && end.id !== undefined) this.#learn(end.id, row);
      for (const [id, name] of end?.rows ?? []) this.#learn(id, name);
    }
    for (const [id, name] of final.rows) this.#learn(id, name);
  }

  get contradictions(): readonly Wrong[] {
    return [...this.#contradictions].map((text) => ({ kind: 'duplicated', text }));
  }

  rowOf(id: number | undefined): string | undefined {
    return id === undefined ? undefined : this.#rows.get(id);
  }

  #learn(id: number, row: string | null): void {
    if (row === null) return;
    const knownRow = this.#rows.get(id) ?? row;
    const knownId = this.#ids.get(row) ?? id;
    if (knownRow !== row)
      this.#contradictions.add(`Id ${id} was returned for both row ${knownRow} and row ${row}.`);
    if (knownId !== id) this.#contradictions.add(`Row ${row} has the ids ${knownId} and ${id}.`);
    this.#rows.set(id, knownRow);
    this.#ids.set(row, knownId);
  }
}

/** Whether an answer says what became of the write. A request that was never sent says nothing. */
const hasResponse = ({ end }: Attempt): boolean =>
  end !== undefined && (end.type === 'ok' || (end.type === 'fail' && end.status !== undefined));

function writeOf(names: Names, attempts: readonly Attempt[]): readonly Write[] {
  const [first] = attempts;
  const id = first?.invocation.id ?? attempts.find(({ end }) => end?.id !== undefined)?.end?.id;
  const row = first?.invocation.row ?? names.rowOf(id);
  if (first === undefined || row === undefined) return [];
  const { action, value = null, sold = null, ifMatch = null } = first.invocation;
  const responded = attempts.filter(hasResponse);
  const response = (responded.find(({ end }) => end?.type === 'ok') ?? responded[0])?.end;
  const neverSent = attempts.every(({ end }) => end?.type === 'fail');
  return [
    {
      row,
      value,
      isCreation: action === 'create',
      sold,
      ifMatch,
      outcome: response?.type ?? (neverSent ? 'fail' : 'unknown'),
      status: response?.status ?? null,
      startMs: Math.min(...attempts.map(({ invocation }) => invocation.time)),
      // All answers to one key tell of the same write, so it was done before the first of them.
      endMs: Math.min(...responded.map(({ end }) => end?.time ?? Infinity)),
      position: response?.position ?? null,
    },
  ];
}

/** The same key must get the same answer each time. */
function differentResponses(attempts: readonly Attempt[]): readonly Wrong[] {
  const responses = new Set(
    attempts
      .filter(hasResponse)
      .map(
        ({ end }) => `${end?.status ?? ''} for id ${end?.id ?? '–'} with ETag ${end?.etag ?? '–'}`,
      ),
  );
  if (responses.size < 2) return [];
  const { key = '', action = '' } = attempts[0]?.invocation ?? {};
  const text =
    `The idempotency key ${key} of a ${action} got ${responses.size} different responses: ` +
    `${[...responses].join('; ')}.`;
  return [{ kind: 'idempotency', text }];
}

function readOf(names: Names, { invocation, end }: Attempt): readonly Read[] {
  const { action, op, process, time, id, seen = null, newest = false } = invocation;
  if ((action !== 'read' && action !== 'page') || end?.type !== 'ok') return [];
  const row = action === 'page' ? null : names.rowOf(id);
  if (row === undefined) return [];
  const { rows: shown = [], next = null, fresh = null } = end;
  const { start = null, after = null, limit = 10 } = invocation;
  return [
    {
      name: `read ${op} of ${process}${fresh === null ? '' : ` (${fresh})`}`,
      startMs: time,
      endMs: end.time,
      row,
      shown,
      fresh,
      seen,
      newest,
      page: action === 'page' ? { start, after, limit, next } : null,
    },
  ];
}

/** Answers to writes and to reads of one row tell which value an ETag stands for. */
function etagsIn(names: Names, attempts: readonly Attempt[]): ReadonlyMap<string, number> {
  const etags = new Map<string, number>();
  for (const { invocation, end } of attempts) {
    if (end?.type !== 'ok' || end.etag === undefined || invocation.action === 'page') continue;
    const row = names.rowOf(invocation.id ?? end.id);
    const value = invocation.value ?? end.rows?.[0]?.[2];
    if (row !== undefined && value !== undefined) etags.set(etagOf(row, end.etag), value);
  }
  return etags;
}
