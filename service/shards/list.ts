import type { Row } from '../../common/mysql-client/index.ts';
import { quoted } from '../../common/sql/quote.ts';
import { START } from '../cache/changes.ts';
import type { Fill, Select } from '../cache/pages.ts';
import { resource } from '../property/fields-and-order.ts';
import { behind, cursorAt, fillList } from '../property/sql.ts';
import type { Cursor, Cursors, PageRequest } from '../resource/parameters.ts';

/** The number of index entries read per query from each shard while skipping to an offset. */
const CHUNK = 5000;
const INDEX_COLUMNS = `id, ${quoted(resource.sortedBy)}`;
/** A cursor before every row: NULL sorts first, and ids start at 1. */
const BEFORE_ALL: Cursor = { sortedBy: null, id: 0 };

/** Merges the rows from all shards in list order, and keeps the first `count`. */
const first =
  (count: number, selectOnAll: Select): Select =>
  async (sql, values) =>
    (await selectOnAll(sql, values))
      .map((row: Row) => ({
        row,
        order: resource.orderOf(row[resource.sortedBy] as string | null),
      }))
      .sort((a, b) => a.order - b.order || Number(a.row['id']) - Number(b.row['id']))
      .slice(0, count)
      .map(({ row }) => row);

/**
 * Converts a pagination offset to a keyset cursor that points after the skipped rows. Reads
 * `offset` index entries from each shard.
 * @returns undefined when all shards together have fewer than `offset` rows
 */
async function skip(selectOnAll: Select, offset: number): Promise<Cursor | undefined> {
  let cursor = BEFORE_ALL;
  for (let left = offset; left > 0; left -= CHUNK) {
    const count = Math.min(left, CHUNK);
    const rows = await behind(first(count, selectOnAll), cursor, count, INDEX_COLUMNS);
    const last = rows[count - 1];
    if (last === undefined) return undefined;
    cursor = cursorAt(last);
  }
  return cursor;
}

/**
 * Builds a list page from all shards. For a page that is requested by cursor, reads `limit + 1`
 * rows from each shard.
 */
export const fillMergedList =
  (page: PageRequest, cursors: Cursors): Fill =>
  async (selectOnAll) => {
    const { limit } = page;
    const select = first(limit + 1, selectOnAll);
    if ('after' in page || page.start === 0) return fillList(page, cursors)(select);
    const after = await skip(selectOnAll, page.start);
    if (after === undefined) return fillList(page, cursors)(() => Promise.resolve([]));
    const made = await fillList({ limit, after }, cursors)(select);
    // This page was requested by offset, so inserting or deleting any earlier row changes its
    // contents. Make the cache invalidate the page on any change from the start of the list onward.
    return { ...made, extent: { ...made.extent, first: START } };
  };
