import { LOWEST, type Position, comparePositions } from '../../mysql-client/index.ts';

/** A row's position in its table's list, which is sorted by `order` and then by id. */
export interface Place {
  /** The list's sort key, as a non-negative integer. */
  readonly order: number;
  readonly id: number;
}

/** An insert, update or delete of one row. */
export interface Change {
  readonly table: string;
  readonly id: number;
  /** The row's `order` before the change. Absent for an insert. */
  readonly from?: number;
  /** The row's `order` after the change. Absent for a delete. */
  readonly to?: number;
}

/** The rows that a cached response depends on. A change to them invalidates the response. */
export type Extent = { readonly table: string } &
  /** A single row, whether or not it exists. */
  (
    | { readonly kind: 'row'; readonly id: number }
    /** A list page after a cursor: the rows from `first` to `last`, inclusive. */
    | { readonly kind: 'behind'; readonly first: Place; readonly last: Place }
    /** A list page at an offset: the same range, plus the number of rows before it. */
    | { readonly kind: 'offset'; readonly first: Place; readonly last: Place }
  );

/** Sentinels that sort before and after every row. */
export const START: Place = { order: -1, id: 0 };
export const END: Place = { order: Number.MAX_SAFE_INTEGER, id: 0 };

/**
 * @returns negative if the row sorts before `place`, 0 if it is at `place`, positive if after it
 */
const compare = (order: number, id: number, place: Place): number =>
  order - place.order || id - place.id;

/** Whether a change may invalidate a cached response with this extent. */
export function affects(change: Change, extent: Extent): boolean {
  if (change.table !== extent.table) return false;
  if (extent.kind === 'row') return change.id === extent.id;
  if (extent.kind === 'offset') return shifts(change, extent);
  return isWithin(change.id, change.from, extent) || isWithin(change.id, change.to, extent);
}

type Range = { readonly first: Place; readonly last: Place };

const isWithin = (id: number, order: number | undefined, { first, last }: Range): boolean =>
  order !== undefined && compare(order, id, first) >= 0 && compare(order, id, last) <= 0;

/**
 * Whether a change affects an offset page. Inserting or deleting a row before the page shifts all
 * later rows. Moving a row between two positions before the page does not.
 */
function shifts({ id, from, to }: Change, { first, last }: Range): boolean {
  if (compare(Math.min(from ?? Infinity, to ?? Infinity), id, last) > 0) return false;
  return from === undefined || to === undefined || compare(Math.max(from, to), id, first) >= 0;
}

const FILTER = /\b(?:WHERE|HAVING|ON|GROUP|DISTINCT)\b/i;

/**
 * The shortcut in {@link shifts} holds only for a list of all rows. In a filtered list, an update of
 * any earlier row can add it to the list or remove it, which moves every later row. So an offset
 * page whose SQL may filter depends on all rows from the start of the list.
 */
export const extentForQueries = (extent: Extent, queries: readonly string[]): Extent =>
  extent.kind === 'offset' && queries.some((sql) => FILTER.test(sql))
    ? { ...extent, first: START }
    : extent;

/** The metadata that determines whether a cached response is still fresh. */
export interface Basis {
  readonly extent: Extent;
  /** The member that returned the rows had applied all writes up to this position. */
  readonly position: Position;
}

/** A change that was committed at or before the position `by`. */
interface Learned {
  readonly change: Change;
  readonly by: Position;
}

/**
 * The number of row changes to keep in memory. A cached response becomes stale if this many changes
 * arrive without it being read.
 */
const MOST = 50_000;

/** The recent changes from the change feed. They determine whether a cached response is stale. */
export class Changes {
  #learned: Learned[] = [];
  /** The number of changes that were evicted from the start of {@link #learned}. */
  #forgotten = 0;
  /** Changes up to this position were never received, or were evicted. */
  #floor: Position = LOWEST;
  /** For each response, how many changes it has been checked against, including evicted ones. */
  #compared = new WeakMap<Basis, number>();

  /** Discards all changes. Responses from before `floor` become stale. */
  restart(floor: Position): void {
    this.#compared = new WeakMap();
    this.#learned = [];
    this.#floor = floor;
  }

  /** @param by a position at or after the commits of all these changes. Must never decrease */
  learn(changes: readonly Change[], by: Position): void {
    for (const change of changes) this.#learned.push({ change, by });
    // Evict in large chunks, because each splice moves all remaining elements.
    if (this.#learned.length > MOST * 1.25) {
      const gone = this.#learned.splice(0, this.#learned.length - MOST);
      this.#forgotten += gone.length;
      this.#floor = gone.at(-1)?.by ?? this.#floor;
    }
  }

  /** False if a change since the response was read may have invalidated it. */
  isUpToDate(page: Basis): boolean {
    const isSo = this.#isUntouched(page, this.#compared.get(page) ?? -1);
    if (isSo) this.#compared.set(page, this.#forgotten + this.#learned.length);
    return isSo;
  }

  #isUntouched({ position, extent }: Basis, compared: number): boolean {
    // Evicted changes do not matter if the response was already checked against them.
    if (compared < this.#forgotten && this.#isBeforeFloor(position)) return false;
    const first = Math.max(0, compared - this.#forgotten);
    for (let index = this.#learned.length - 1; index >= first; index -= 1) {
      const { change, by } = this.#learned[index] as Learned;
      // The response already reflects this change and all earlier ones.
      if (comparePositions(by, position) <= 0) return true;
      if (affects(change, extent)) return false;
    }
    return true;
  }

  #isBeforeFloor(position: Position): boolean {
    const floor = this.#floor;
    return position.serverUuid !== floor.serverUuid || comparePositions(position, floor) < 0;
  }
}
