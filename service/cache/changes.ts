import { LOWEST, type Position, comparePositions } from '../../common/mysql-client/index.ts';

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

/**
 * The rows that a cached response depends on. A change to any of these rows invalidates the
 * response.
 */
export type Extent = { readonly table: string } &
  /** A single row, whether or not it exists. */
  (
    | { readonly kind: 'row'; readonly id: number }
    /** A list page after a cursor: the rows from `first` to `last`, inclusive. */
    | { readonly kind: 'behind'; readonly first: Place; readonly last: Place }
    /**
     * A list page at an offset. The page depends on the rows from `first` to `last`, and on the
     * number of rows before `first`.
     */
    | { readonly kind: 'offset'; readonly first: Place; readonly last: Place }
  );

/** Boundary positions: `START` sorts before every row, and `END` after every row. */
export const START: Place = { order: -1, id: 0 };
export const END: Place = { order: Number.MAX_SAFE_INTEGER, id: 0 };

/**
 * Compares a row's position in the sort order with `place`.
 * @returns a negative number if the row sorts before `place`, 0 if equal, and a positive number
 * otherwise
 */
const compare = (order: number, id: number, place: Place): number =>
  order - place.order || id - place.id;

/** Whether a change may invalidate a cached response that depends on the rows in `extent`. */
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
 * Whether a row change affects a list page that was requested by offset. An insert or a delete
 * before the page affects the page, because all later rows shift. Moving a row has no effect if
 * both its old and new positions are before the page.
 */
function shifts({ id, from, to }: Change, { first, last }: Range): boolean {
  if (compare(Math.min(from ?? Infinity, to ?? Infinity), id, last) > 0) return false;
  return from === undefined || to === undefined || compare(Math.max(from, to), id, first) >= 0;
}

const FILTER = /\b(?:WHERE|HAVING|ON|GROUP|DISTINCT)\b/i;

/**
 * Widens the range of rows whose changes invalidate a cached page that was requested by offset. If
 * the page's SQL may filter rows, the range starts at the beginning of the list. {@link shifts}
 * would otherwise ignore updates to earlier rows. But such an update can change whether a row
 * passes the filter, which shifts every later row.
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
 * The number of row changes to keep in memory. Each read of a cached response checks the changes
 * since the previous read. If some of those changes were already evicted, the response counts as
 * stale.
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

  /**
   * Records new changes from the change feed.
   * @param by a replication position at or after the commits of all these changes. Must never
   * decrease between calls
   */
  learn(changes: readonly Change[], by: Position): void {
    for (const change of changes) this.#learned.push({ change, by });
    // Evict in large chunks, because each splice moves all remaining elements.
    if (this.#learned.length > MOST * 1.25) {
      const gone = this.#learned.splice(0, this.#learned.length - MOST);
      this.#forgotten += gone.length;
      this.#floor = gone.at(-1)?.by ?? this.#floor;
    }
  }

  /**
   * Whether a cached response is still fresh. False if a later row change may have invalidated the
   * response.
   */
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
