import type { HistoryPosition, ObservedRow } from './file-format.ts';
import type { Operations, Read, Write } from './operations.ts';
import { neverWritten, wordsOf, type RowWrites } from './rows.ts';
import type { Violation } from './violation.ts';

/** The maximum time by which an ordinary read may lag behind an acknowledged write. */
export const MAY_LAG_MS = 2000;

/** Checks every read for values that were never written, stale data, and wrong sort order. */
export function checkReads(
  { reads }: Operations,
  rows: ReadonlyMap<string, RowWrites>,
): readonly Violation[] {
  const list = new List([...rows.values()], reads);
  return reads.flatMap((read) => {
    const named = [read.row, ...read.shown.map(([, name]) => name)].flatMap(
      (name) => rows.get(name ?? '') ?? [],
    );
    const judged = new Set([...named, ...list.belongingOn(read)]);
    return [...wrongIn(read, rows), ...[...judged].flatMap((row) => tooOld(read, row))];
  });
}

/** Reports a violation if a read omits a row or returns a staler value than allowed. */
function tooOld(read: Read, row: RowWrites): readonly Violation[] {
  const { name, shown, startMs, endMs, fresh } = read;
  const value = shown.find(([, other]) => other === row.row)?.[2] ?? null;
  // Skip a response with an `X-Freshness` header, which means that the response may be arbitrarily
  // stale.
  if (fresh !== null || (value === null && row.mayBeMissing(endMs))) return [];
  const showed = value === null ? 'did not return the row' : `returned value ${value}`;
  const due = row.doneBefore(startMs - (read.newest ? 0 : MAY_LAG_MS));
  const stale = row.missed(due, value, endMs);
  if (stale !== undefined) {
    const ago = `${Math.round(startMs - stale.endMs)} ms before ${name}, which ${showed}`;
    return [{ kind: 'stale', text: `Row ${row.row}: ${wordsOf(stale)} was acknowledged ${ago}.` }];
  }
  const own = row.missed(ownWrites(read, row), value, endMs);
  if (own === undefined) return [];
  const text =
    `Row ${row.row}: ${name} ${showed}, although its client has the cookie of ${wordsOf(own)} or of ` +
    'a later write.';
  return [{ kind: 'own write', text }];
}

/**
 * Returns the writes that a read must see under read-your-writes consistency: all acknowledged
 * writes up to the replication position in the client's cookie.
 */
function ownWrites({ seen }: Read, row: RowWrites): readonly Write[] {
  if (seen === null) return [];
  return row
    .doneBefore(Infinity)
    .filter(({ position }) => position !== null && isUpTo(position, seen));
}

const isUpTo = ([epoch, number]: HistoryPosition, [lastEpoch, last]: HistoryPosition): boolean =>
  epoch < lastEpoch || (epoch === lastEpoch && number <= last);

/** Finds the violations that staleness cannot explain: invented values, wrong order, duplicates. */
function wrongIn(read: Read, rows: ReadonlyMap<string, RowWrites>): readonly Violation[] {
  const { name: readName, shown, endMs } = read;
  const wrong: Violation[] = [];
  let latest = '';
  for (const [id, name, value] of shown) {
    if (name === null) continue;
    const row = rows.get(name);
    if (row === undefined) {
      wrong.push({
        kind: 'invented',
        text: `Id ${id} was returned by ${readName}, but no client wrote it.`,
      });
      continue;
    }
    wrong.push(...neverWritten(row, value, `was returned by ${readName}`));
    if ((row.writeOf(value)?.startMs ?? 0) > endMs) {
      wrong.push({
        kind: 'invented',
        text: `Row ${name}: value ${value} was returned by ${readName} before it was sent.`,
      });
    }
    const sold = row.sold ?? '';
    if (sold < latest)
      wrong.push({
        kind: 'order',
        text: `In ${readName} row ${name} is out of sort order.`,
      });
    else latest = sold;
  }
  if (new Set(shown.map(([id]) => id)).size < shown.length) {
    wrong.push({ kind: 'duplicated', text: `A row appears twice in ${readName}.` });
  }
  return wrong;
}

type ListedRow = RowWrites & { readonly sold: string };

/** Keeps all rows in sort order, to determine which rows a page should contain. */
class List {
  readonly #rows: readonly ListedRow[];
  readonly #sold: ReadonlyMap<string, string>;
  /** Maps each cursor to the last row of the page that returned it. */
  readonly #cursors: ReadonlyMap<string, ObservedRow | undefined>;

  constructor(rows: readonly RowWrites[], reads: readonly Read[]) {
    this.#rows = rows
      .filter((row): row is ListedRow => row.sold !== null)
      .sort((a, b) => (a.sold < b.sold ? -1 : 1));
    this.#sold = new Map(this.#rows.map((row) => [row.row, row.sold]));
    this.#cursors = new Map(
      reads.flatMap(({ page, shown }) =>
        page === null || page.next === null ? [] : [[page.next, shown.at(-1)] as const],
      ),
    );
  }

  /**
   * Returns the rows that one page of a paginated list should contain: the rows that sort between
   * the page's boundaries. The first page has no lower boundary, and the last page has no upper
   * boundary. Omits rows that might not have existed at the time of the read, which in a long
   * history is nearly all rows.
   */
  belongingOn({ page, shown, endMs }: Read): readonly RowWrites[] {
    if (page === null) return [];
    const ours = shown.flatMap(([, name]) => this.#soldOf(name) ?? []);
    const previous =
      page.after === null ? undefined : this.#soldOf(this.#cursors.get(page.after)?.[1]);
    const from = page.start === 0 ? '' : (previous ?? ours[0]);
    const to = shown.length < page.limit ? '~' : ours.at(-1);
    if (from === undefined || to === undefined) return [];
    // Exclude rows whose sort key equals a page boundary. Sort keys are not unique, so such rows
    // may be on an adjacent page.
    return this.#between(from, to).filter(
      (row) => !row.mayBeMissing(endMs) && row.sold !== previous && row.sold !== to,
    );
  }

  #soldOf(name: string | null | undefined): string | undefined {
    return this.#sold.get(name ?? '');
  }

  #between(from: string, to: string): readonly ListedRow[] {
    let low = 0;
    let high = this.#rows.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#rows[middle]?.sold ?? '') < from) low = middle + 1;
      else high = middle;
    }
    let end = low;
    while ((this.#rows[end]?.sold ?? '~~') <= to) end += 1;
    return this.#rows.slice(low, end);
  }
}
