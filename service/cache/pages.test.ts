import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Reader, systemClock } from '../../common/mysql-client/index.ts';
import { fillList } from '../property/sql.ts';
import { Cursors } from '../resource/parameters.ts';
import { affects } from './changes.ts';
import type { Feed } from './feed.ts';
import { type Fill, Pages, type PageStore } from './pages.ts';

const POSITION = { epoch: 1, serverUuid: '3e11fa47-71ca-11e1-9e33-c80aa9429562', n: 7 };
const FEED: Pick<Feed, 'catchUp' | 'isUpToDate' | 'position'> = {
  catchUp: () => Promise.resolve(true),
  isUpToDate: () => true,
  position: POSITION,
};
const READER: Pick<Reader, 'upTo'> = {
  upTo: () =>
    Promise.resolve({ rows: [{ id: 7, sold_time: null }], position: POSITION, source: 'replica' }),
};

const pagesIn = (store: PageStore): Pages =>
  new Pages({
    feed: FEED as Feed,
    reader: READER as Reader,
    clock: systemClock,
    ttlS: 60,
    store,
    metrics: { hit: () => undefined, filled: () => undefined },
  });

test('an unparsable value in the shared cache counts as a miss, and is overwritten with the new response', async () => {
  let stored: string | undefined = 'set manually';
  const pages = pagesIn({
    get: () => Promise.resolve(stored),
    put: (_, text) => {
      stored = text;
    },
  });
  const read = () =>
    pages.read(
      'property 7',
      async (select) => ({
        body: JSON.stringify(await select('SELECT id FROM property', [])),
        headers: { etag: '"7"' },
        extent: { table: 'property', kind: 'row', id: 7 },
      }),
      { signal: AbortSignal.timeout(5000) },
    );
  const made = await read();
  assert.deepEqual([made.body, made.source], ['[{"id":7,"sold_time":null}]', 'replica']);
  assert.deepEqual(await read(), { ...made, source: 'cache' });
});

test('a cached OFFSET page is invalidated by an update to a row on an earlier page only if the query has a WHERE clause', async () => {
  const pages = pagesIn({ get: () => Promise.resolve(undefined), put: () => undefined });
  const list = fillList({ start: 20, limit: 10 }, new Cursors('a secret for tests only'));
  const filtered: Fill = (select) =>
    list((sql, values) => select(sql.replace('ORDER BY', 'WHERE bedrooms = 3 ORDER BY'), values));
  // An update of row 1, which sorts before the cached page. The update does not change the row's
  // sort key.
  const update = { table: 'property', id: 1, from: 0, to: 0 };
  const isStale = async (fill: Fill): Promise<boolean> =>
    affects(update, (await pages.read('list', fill, { signal: AbortSignal.timeout(5000) })).extent);
  assert.equal(await isStale(list), false);
  assert.equal(await isStale(filtered), true);
});
