import { API_PATH } from '../../../common/names.ts';
import { fillList } from '../../../service/property/sql.ts';
import { Cursors } from '../../../service/resource/parameters.ts';
import { statements, type Statement } from '../load/statements.ts';
import { get, trafficOf } from '../load/traffic.ts';
import { http, alternate, loadRow, type Case } from '../rounds.ts';
import { stack, withoutCaches } from '../servers/stack.ts';

/* Benchmarks of uncached reads, where every request queries MySQL. */

const LIMIT = 10;
/**
 * The number of distinct result pages that the clients request. It is large, because the API serves
 * concurrent requests for the same page with one query, which would distort the measurement.
 */
const PAGES = 1000;

/**
 * Follows `Link` headers from row offset `start`, and returns the cursor paths of `count` pages.
 */
async function pagesFrom(
  url: string,
  start: number,
  count: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const paths: string[] = [];
  let path = `${API_PATH}?start=${Math.max(0, start - LIMIT)}&limit=${LIMIT}`;
  for (let page = 0; page < count; page += 1) {
    const response = await fetch(`${url}${path}`, { signal });
    await response.arrayBuffer();
    const next = /^<([^>]+)>; rel="next"$/.exec(response.headers.get('link') ?? '')?.[1];
    if (next === undefined) {
      throw new Error(`${path} (status ${response.status}) has no Link header for the next page.`);
    }
    paths.push((path = next));
  }
  return paths;
}

/** Returns the SQL statement that the API service runs to serve the list page at `path`. */
async function statementOf(path: string, cursors: Cursors): Promise<Statement> {
  const cursor = new URLSearchParams(path.slice(path.indexOf('?'))).get('after') ?? '';
  const after = cursors.read(cursor);
  if (after === undefined) throw new Error(`${path} has no valid cursor.`);
  const sent = Promise.withResolvers<Statement>();
  await fillList(
    { limit: LIMIT, after },
    cursors,
  )((sql, values) => {
    sent.resolve({ sql, values });
    return Promise.resolve([]);
  });
  return await sent.promise;
}

export const pageMysql: Case = {
  name: 'page-mysql',
  says: 'uncached GET, compared with the same SQL sent directly through mysql2',
  run: async (context) => {
    const { stack: running } = await stack(context.testBed);
    const url = await withoutCaches(context.testBed);
    const paths = await pagesFrom(url, 0, PAGES, context.signal);
    const cursors = new Cursors(running.password('cookie'));
    const sent = await Promise.all(paths.map((path) => statementOf(path, cursors)));
    const [page, direct] = await alternate(
      [
        http(context, 'GET', url, trafficOf(paths.map(get))),
        await statements('direct SQL', running, { statements: sent, connections: 16 }),
      ],
      context,
    );
    return [
      loadRow('uncached GET', page, {
        what: 'direct SQL',
        results: direct,
        target: ['≥', 0.6],
      }),
    ];
  },
};

const ROWS = 1_000_000;
const FAR = 100_000;
const DEEP_PAGES = 200;

export const deep: Case = {
  name: 'deep',
  says: `deep pagination in ${ROWS} rows, by cursor and by offset, compared with the first pages`,
  run: async (context) => {
    const url = await withoutCaches(context.testBed);
    await (await stack(context.testBed)).grow(ROWS);
    const byCursor = async (start: number) => {
      const paths = await pagesFrom(url, start, DEEP_PAGES, context.signal);
      return http(context, `pages from row ${start}`, url, trafficOf(paths.map(get)));
    };
    const offsets = Array.from(
      { length: DEEP_PAGES },
      (_, page) => `${API_PATH}?start=${FAR + page * LIMIT}&limit=${LIMIT}`,
    );
    const [first, far, byOffset] = await alternate(
      [
        await byCursor(0),
        await byCursor(FAR),
        http(context, 'pages by offset', url, trafficOf(offsets.map(get))),
      ],
      context,
    );
    const limit = { what: 'the first pages', results: first } as const;
    return [
      // A page far into the list should take at most 1.2 times as long as a first page. The target
      // is expressed as a throughput ratio: 1 / 1.2 = 0.83.
      loadRow(`pages by cursor from row ${FAR}`, far, { ...limit, target: ['≥', 0.83] }),
      loadRow(`pages by offset from row ${FAR}`, byOffset, limit),
    ];
  },
};
