import type { Row } from '../../../common/mysql-client/index.ts';
import { extentOf } from '../../property/sql.ts';
import type { PageRequest } from '../../resource/parameters.ts';
import type { Change, Extent } from '../changes.ts';
import { triggerNames } from '../coverage.ts';
import type { Fill } from '../pages.ts';

/** The change feed triggers, as `LIST_TRIGGERS` returns them. */
export const TRIGGERS = triggerNames('property').map((name) => ({
  tableName: 'property',
  name,
  createdAt: '2027',
}));

/** A minimal model of the property table: id → sold time, the list's sort key. */
export type Rows = ReadonlyMap<number, number>;

/** The number of distinct sold times. It is small, so that many rows tie. */
const TIMES = 6;
const START = 20160500000000;

/** Returns the rows after a change. */
export function applied(rows: Rows, { id, to }: Change): Rows {
  const after = new Map(rows);
  if (to === undefined) after.delete(id);
  else after.set(id, to);
  return after;
}

/**
 * Returns a random insert, update or delete. Updates and deletes pick one of the latest rows, so
 * that several changes often affect the same row.
 * @param newId the ID for an insert. It must never have been used, because a real cluster reuses an
 * AUTO_INCREMENT ID only after a failover.
 */
export function someChange(rows: Rows, newId: number, random: () => number): Change {
  const table = 'property';
  const someTime = (): number => {
    const day = Math.floor(random() * TIMES);
    return day === 0 ? 0 : START + day * 1_000_000;
  };
  const ids = [...rows.keys()].slice(-5);
  const id = ids[Math.floor(random() * ids.length)];
  const chance = random();
  if (id === undefined || chance < 0.4) return { table, id: newId, to: someTime() };
  const from = rows.get(id) ?? 0;
  return chance < 0.85
    ? { table, id, from, to: chance < 0.5 ? from : someTime() }
    : { table, id, from };
}

const LIMIT = 3;
const PAGES: Readonly<Record<string, PageRequest>> = {
  first: { start: 0, limit: LIMIT },
  second: { start: LIMIT, limit: LIMIT },
  far: { start: 40, limit: LIMIT },
  behind: { after: { sortedBy: '2016-05-02 00:00:00', id: 4 }, limit: LIMIT },
  'behind the unsold': { after: { sortedBy: null, id: 9 }, limit: LIMIT },
};
/** The cache keys of all simulated responses. */
export const KEYS = [...Object.keys(PAGES), 'property 1', 'property 3', 'property 12'];

/** Picks a random cache key. About half of the picks are the first list page. */
export const someKey = (random: () => number): string =>
  random() < 0.5 ? 'first' : (KEYS[Math.floor(random() * KEYS.length)] ?? 'first');

const textOf = (time: number): string | null =>
  time === 0 ? null : String(time).replace(/^(....)(..)(..).*$/, '$1-$2-$3 00:00:00');
const timeOf = (text: string | null): number =>
  text === null ? 0 : Number(text.replaceAll(/\D/g, ''));

/** The rows that MySQL would return, including one extra row beyond the page. */
function rowsOf(request: PageRequest, rows: Rows): readonly Row[] {
  const list = [...rows].toSorted(([idA, a], [idB, b]) => a - b || idA - idB);
  const isBehind = ([id, time]: readonly [number, number]): boolean => {
    if (!('after' in request)) return true;
    const after = timeOf(request.after.sortedBy);
    return time > after || (time === after && id > request.after.id);
  };
  const start = 'after' in request ? 0 : request.start;
  return list
    .filter(isBehind)
    .slice(start, start + request.limit + 1)
    .map(([id, time]) => ({ id, sold_time: textOf(time) }));
}

/**
 * Computes the response for a cache key from the given rows, and the row range that it depends on.
 */
export function pageOf(
  key: string,
  rows: Rows,
): { readonly shows: string; readonly extent: Extent } {
  const request = PAGES[key];
  if (request === undefined) {
    const id = Number(key.replace('property ', ''));
    return { shows: String(rows.get(id)), extent: { table: 'property', kind: 'row', id } };
  }
  const found = rowsOf(request, rows);
  return {
    shows: JSON.stringify([found.slice(0, request.limit), found.length > request.limit]),
    extent: extentOf(request, found),
  };
}

/**
 * Returns the function that builds the response for `key` on a cache miss. That function picks out
 * the requested rows itself, because the simulated `select` always returns a snapshot of the whole
 * table.
 */
export const fillOf =
  (key: string): Fill =>
  async (select) => {
    const [row = {}] = await select('SELECT page', []);
    const { index, rows } = row['state'] as { readonly index: number; readonly rows: Rows };
    const { shows, extent } = pageOf(key, rows);
    return { body: JSON.stringify({ at: index, shows }), headers: { etag: '' }, extent };
  };
