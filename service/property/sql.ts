import { hash } from 'node:crypto';
import type { Client, Row, Written } from '../../common/mysql-client/index.ts';
import { quoted } from '../../common/sql/quote.ts';
import { withEitherFingerprint } from '../../common/upgrades/request-fingerprint.ts';
import { END, type Extent, type Place, START } from '../cache/changes.ts';
import type { Fill, Select } from '../cache/pages.ts';
import { type Preconditions, quoteEtag } from '../http/headers.ts';
import type { WriteLimits } from '../http/waiting-writes.ts';
import type { Cursor, Cursors, PageRequest } from '../resource/parameters.ts';
import { type StoredValues, resource } from './fields-and-order.ts';

const { name, path, columns, etag, sortedBy } = resource;
const TABLE = quoted(name);
const BY = quoted(sortedBy);
const ORDER = `ORDER BY ${BY}, id`;
const INDEX = `${TABLE} FORCE INDEX (${name}_by_${sortedBy})`;
/**
 * The prefix of cache keys, which changes whenever the resource's fields change. During a rolling
 * update, old and new processes build different responses from the same rows, so they must not
 * share cache entries.
 */
const PAGES = resource.migration.name;

/** The cache key of a list page. */
export const listKey = (page: PageRequest): string => {
  const from = 'after' in page ? `after:${page.after.sortedBy ?? ''}|${page.after.id}` : page.start;
  return `${PAGES}:list:${page.limit}:${from}`;
};

/** The cache key of a single row. */
export const rowKey = (id: number): string => `${PAGES}:id:${id}`;

/** Builds a list page. Reads one extra row to find out whether there is a next page. */
export const fillList =
  (page: PageRequest, cursors: Cursors): Fill =>
  async (select) => {
    const count = page.limit + 1;
    const rows = await ('after' in page
      ? behind(select, page.after, count)
      : fromOffset(select, page.start, count));
    const shown = rows.slice(0, page.limit);
    const body = `[${shown.map(resource.toJson).join(',')}]`;
    const last = rows.length > page.limit ? shown.at(-1) : undefined;
    const link = last && linkBehind(last, page.limit, cursors);
    // The ETag covers the Link header too, because clients cache headers along with the body.
    const tag = quoteEtag(hash('sha256', `${link ?? ''} ${body}`).slice(0, 32));
    return { body, headers: { etag: tag, ...(link && { link }) }, extent: extentOf(page, rows) };
  };

export const cursorAt = ({ id, [sortedBy]: value }: Row): Cursor => ({
  sortedBy: value === null ? null : `${value as string | number}`,
  id: Number(id),
});

const linkBehind = (row: Row, limit: number, cursors: Cursors): string =>
  `<${path}?limit=${limit}&after=${cursors.write(cursorAt(row))}>; rel="next"`;

/** Builds the response for one row. The body is empty if the row does not exist. */
export const fillRow =
  (id: number): Fill =>
  async (select) => {
    // The alias '#' cannot collide with a field name.
    const sql = `SELECT ${columns}, ${etag} AS '#' FROM ${TABLE} WHERE id = ?`;
    const [row] = await select(sql, [id]);
    const { '#': tag, ...values } = row ?? {};
    return {
      body: row === undefined ? '' : resource.toJson(values),
      headers: { etag: quoteEtag(String(tag)) },
      extent: { table: name, kind: 'row', id },
    };
  };

/**
 * Returns the range of rows that one page of a list response depends on. A change in that range
 * invalidates the cached page.
 * @param rows the page's rows, plus one extra row if there is a next page
 */
export function extentOf(page: PageRequest, rows: readonly Row[]): Extent {
  const placeOf = (row: Row | undefined): Place | undefined =>
    row && { order: resource.orderOf(row[sortedBy] as string | null), id: Number(row['id']) };
  const last = (rows.length > page.limit ? placeOf(rows.at(-1)) : undefined) ?? END;
  if (!('after' in page))
    return { table: name, kind: 'offset', first: placeOf(rows[0]) ?? START, last };
  const first = { order: resource.orderOf(page.after.sortedBy), id: page.after.id };
  return { table: name, kind: 'behind', first, last };
}

/** Reads a page by offset. The subquery skips rows using only the index (a deferred join). */
const fromOffset = (select: Select, start: number, count: number): Promise<readonly Row[]> =>
  select(
    `SELECT ${columns} FROM (SELECT id FROM ${INDEX} ${ORDER} LIMIT ? OFFSET ?) AS page
    JOIN ${TABLE} USING (id) ${ORDER}`,
    [count, start],
  );

/**
 * Reads the rows after a cursor: first those that tie with its sort key, then those with higher
 * keys. Both are ranges of one index, so MySQL neither sorts nor reads beyond the page. NULL sorts
 * first.
 */
export function behind(
  select: Select,
  { sortedBy: value, id }: Cursor,
  count: number,
  selected = columns,
): Promise<readonly Row[]> {
  const [same, later, values] =
    value === null
      ? [`${BY} IS NULL`, `${BY} IS NOT NULL`, []]
      : [`${BY} = ?`, `${BY} > ?`, [value]];
  return select(
    `SELECT ${selected} FROM ${INDEX} WHERE (${same} AND id > ?) OR ${later} ${ORDER} LIMIT ?`,
    [...values, id, ...values, count],
  );
}

/** The result of a write. */
export interface Outcome {
  /** The HTTP status: 201, 200, 204, 404 or 412. */
  readonly status: number;
  readonly id: number;
  /** The written row's ETag in uppercase hexadecimal, or null if no row was written. */
  readonly etag: string | null;
}

/** Inserts a row. Concurrent inserts are batched into one transaction. */
export const create = (
  db: Client,
  values: StoredValues,
  limits: WriteLimits,
): Promise<Written<Outcome>> =>
  withEitherFingerprint(values, (fields) =>
    db.insert(name, values, {
      ...limits,
      request: [fields, null],
      returning: { status: '201', id: 'id', etag },
    }),
  );

/** The row to change, and the request's preconditions. */
export interface Change {
  readonly id: number;
  readonly preconditions: Preconditions;
}

/** Replaces all fields of a row. */
export const replace = (
  db: Client,
  { id, preconditions, values }: Change & { readonly values: StoredValues },
  limits: WriteLimits,
): Promise<Written<Outcome>> => {
  const found = lockRow(id, preconditions, 200);
  return withEitherFingerprint(values, (fields) =>
    db.write(
      `${found.sql};
    UPDATE ${TABLE} SET ? WHERE id = ? AND @status = 200;
    SELECT ${etag} INTO @etag FROM ${TABLE} WHERE id = ? AND @status = 200`,
      [...found.values, values, id, id],
      { ...limits, request: [fields, preconditions], returning: outcome(id) },
    ),
  );
};

export const remove = (
  db: Client,
  { id, preconditions }: Change,
  limits: WriteLimits,
): Promise<Written<Outcome>> => {
  const found = lockRow(id, preconditions, 204);
  return db.write(
    `${found.sql}; DELETE FROM ${TABLE} WHERE id = ? AND @status = 204`,
    [...found.values, id],
    { ...limits, request: [null, preconditions], returning: outcome(id) },
  );
};

const outcome = (id: number): Readonly<Record<string, string>> => ({
  status: '@status',
  id: String(id),
  etag: '@etag',
});

/**
 * Locks the row and sets `@status` to an HTTP status: 404 if the row is missing, 412 if a
 * precondition fails, and otherwise the given success status. Preconditions apply only to a row
 * that exists (RFC 9110, 13.2.1).
 */
function lockRow(
  id: number,
  { ifMatch = '*', ifNoneMatch = [] }: Preconditions,
  status: number,
): { readonly sql: string; readonly values: readonly unknown[] } {
  const isAmong = (tags: '*' | readonly string[]): string =>
    tags === '*' ? 'TRUE' : tags.length === 0 ? 'FALSE' : `${etag} IN (?)`;
  const lists = [ifMatch, ifNoneMatch].filter((tags) => tags !== '*' && tags.length > 0);
  const isAllowed = `${isAmong(ifMatch)} AND NOT ${isAmong(ifNoneMatch)}`;
  return {
    sql: `SET @status = 404, @etag = NULL;
    SELECT IF(${isAllowed}, ${status}, 412) INTO @status FROM ${TABLE} WHERE id = ? FOR UPDATE`,
    values: [...lists, id],
  };
}
