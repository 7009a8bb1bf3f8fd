import type {
  End,
  Invocation,
  ParsedHistory,
  Outcome,
  HistoryPosition,
  ObservedRow,
} from './file-format.ts';
import type { Violation } from './violation.ts';

/** A logical write, which combines all attempts with the same idempotency key. */
export interface Write {
  readonly row: string;
  /** The written value, or null for a delete. */
  readonly value: number | null;
  readonly isCreation: boolean;
  /** The row's sort key (`sold_time`), or null for a delete. */
  readonly sold: string | null;
  readonly ifMatch: string | null;
  readonly outcome: Outcome;
  /** The HTTP status, or null if no complete response arrived. */
  readonly status: number | null;
  readonly startMs: number;
  /** Infinity if the outcome is unknown, because the write may still take effect. */
  readonly endMs: number;
  /** The write's position in the commit order, or null if no response included it. */
  readonly position: HistoryPosition | null;
}

/** A successful read of one row or one page. */
export interface Read {
  /** The label used in messages, such as `read 12 of reader-3`. */
  readonly name: string;
  readonly startMs: number;
  readonly endMs: number;
  /**
   * The name of the row that was requested by ID, or null if the request was for a page of rows.
   */
  readonly row: string | null;
  /** The returned rows, in order. Empty if nothing was found. */
  readonly shown: readonly ObservedRow[];
  /**
   * The `X-Freshness` header, which marks the response as possibly stale. Null if the header is
   * absent, in which case the response must be fresh.
   */
  readonly fresh: string | null;
  /** The write position in the request's read-your-writes cookie. */
  readonly seen: HistoryPosition | null;
  /** Whether the request demanded the latest state with `Cache-Control: no-cache`. */
  readonly newest: boolean;
  readonly page: PageRequest | null;
}

interface PageRequest {
  /** The offset, or null if the request used a cursor. */
  readonly start: number | null;
  /** The cursor, or null if the request used an offset. */
  readonly after: string | null;
  readonly limit: number;
  /** The cursor of the next page, or null on the last page. */
  readonly next: string | null;
}

/**
 * A request history, combined into logical reads and writes. All consistency checks take this as
 * input.
 */
export interface Operations {
  readonly marker: string;
  readonly writes: readonly Write[];
  readonly reads: readonly Read[];
  /** The rows that the table holds at the end, and when they were read. */
  readonly final: readonly ObservedRow[];
  readonly finalMs: number;
  /** The row value that each ETag represents, keyed by {@link etagOf}. */
  readonly etags: ReadonlyMap<string, number>;
  /** Violations from responses that contradict each other regardless of timing. */
  readonly contradictions: readonly Violation[];
}

/** The map key for an ETag. It includes the row because two rows can have the same ETag. */
export const etagOf = (row: string, etag: string): string => `${row}\n${etag}`;

/** Combines a history's request and response entries into logical operations. */
export function operationsIn(lines: ParsedHistory): Operations {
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

/** Maps row IDs to row names, and records conflicting mappings. */
class Names {
  readonly #rows = new Map<number, string>();
  readonly #ids = new Map<string, number>();
  readonly #contradictions = new Set<string>();

  constructor({ invocations, ends, final }: ParsedHistory) {
    for (const { op, action, row } of invocations) {
      const end = ends.get(op);
      const isCreated = action === 'create' && end?.type === 'ok';
      if (isCreated && row !== undefined && end.id !== undefined) this.#learn(end.id, row);
      for (const [id, name] of end?.rows ?? []) this.#learn(id, name);
    }
    for (const [id, name] of final.rows) this.#learn(id, name);
  }

  get contradictions(): readonly Violation[] {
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

/**
 * Whether an attempt got a response with a definite outcome. False if the request was never sent.
 */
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
      // All responses for one idempotency key describe the same write, so the write had finished by
      // the time of the earliest response.
      endMs: Math.min(...responded.map(({ end }) => end?.time ?? Infinity)),
      position: response?.position ?? null,
    },
  ];
}

/** Reports a violation if attempts with the same idempotency key got different responses. */
function differentResponses(attempts: readonly Attempt[]): readonly Violation[] {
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

/** Maps ETags to row values, using the responses to writes and single-row reads. */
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
