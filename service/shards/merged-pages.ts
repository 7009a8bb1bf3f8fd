import { type Row, comparePositions } from '../../common/mysql-client/index.ts';
import { type Basis, END, START, extentForQueries } from '../cache/changes.ts';
import type { MustShow } from '../cache/feed.ts';
import {
  type Fill,
  type PageCache,
  type PageRead,
  Pages,
  type PagesOptions,
  type ReadContext,
  readPage,
  writePage,
} from '../cache/pages.ts';
import type { ShardMap } from './known-map.ts';
import { byShard, combined } from './positions.ts';

/** The result of one query on one shard. */
interface Part extends PageRead {
  readonly rows: readonly Row[];
}

const NO_STORE = { get: () => Promise.resolve(undefined), put: () => undefined };

export interface MergedPagesOptions extends Pick<PagesOptions, 'store' | 'ttlS' | 'metrics'> {
  readonly table: string;
  readonly shards: readonly PagesOptions[];
  readonly map: ShardMap;
}

/**
 * Caches responses that combine rows from all shards. Each query runs on every shard, and the rows
 * are concatenated. A cached response records each shard's replication position. It becomes stale
 * when any shard has a later change in the range of rows that the response covers. If a shard is
 * unreachable, the read fails instead of omitting that shard's rows.
 */
export class MergedPages implements PageCache {
  readonly #options: MergedPagesOptions;
  readonly #parts: readonly Pages[];
  /**
   * For each cached response, the row range and replication position per shard. These objects are
   * reused instead of recreated, because each shard's change feed caches its freshness checks by
   * object identity.
   */
  readonly #bases = new WeakMap<Basis, readonly (Basis | undefined)[]>();

  constructor(options: MergedPagesOptions) {
    this.#options = options;
    this.#parts = options.shards.map((shard) => new Pages({ ...shard, store: NO_STORE }));
  }

  async check(page: Basis, must: MustShow): Promise<'current' | 'may be old' | 'outdated'> {
    const { shards, map, metrics } = this.#options;
    const areSure = await this.#catchUp(must);
    const seen = byShard(must.seen);
    const showsOwnWrites = shards.every(
      ({ feed }, at) => areSure[at] === true || feed.knows(seen[at]),
    );
    if (!map.isComplete || !showsOwnWrites || !this.#isUpToDate(page)) return 'outdated';
    metrics.hit('memory');
    return areSure.includes(false) ? 'may be old' : 'current';
  }

  /**
   * Returns a response from the shared cache if it is up to date, and otherwise queries all shards.
   * @throws Unavailable when a shard cannot be read before the signal is aborted
   */
  async read(key: string, fill: Fill, context: ReadContext): Promise<PageRead> {
    const { shards, map, store, ttlS, metrics } = this.#options;
    const isSure = !(await this.#catchUp(context)).includes(false);
    map.requireComplete();
    const name = `shards:${shards.length}:${key}`;
    const stored = isSure
      ? await store
          .get(name)
          .then(readPage)
          .catch(() => undefined)
      : undefined;
    if (stored !== undefined && this.#isUpToDate(stored)) {
      metrics.hit('store');
      return stored;
    }
    const page = await this.#make(fill, { ...context, newest: context.newest === true && !isSure });
    if (page.freshness === undefined) store.put(name, writePage(page), ttlS);
    return page;
  }

  /**
   * Reads each shard's change feed (the log of changed rows that invalidates the cache) until the
   * feed includes the writes that the request must see.
   * @returns for each shard, whether the shard's primary has confirmed that the feed is up to date
   */
  async #catchUp(must: MustShow): Promise<readonly boolean[]> {
    const { shards, map } = this.#options;
    const mayNeedMore = must.newest === true || byShard(must.seen).length > shards.length;
    const [areSure] = await Promise.all([
      Promise.all(shards.map(({ feed }, shard) => feed.catchUp(forShard(must, shard)))),
      mayNeedMore ? map.reload().catch(() => undefined) : map.refresh(),
    ]);
    return areSure;
  }

  #isUpToDate(page: Basis): boolean {
    const { extent } = page;
    const bases =
      this.#bases.get(page) ??
      byShard(page.position).map((position) => position && { extent, position });
    this.#bases.set(page, bases);
    return this.#options.shards.every(({ feed }, shard) => {
      const basis = bases[shard];
      return basis !== undefined && feed.isUpToDate(basis);
    });
  }

  async #make(fill: Fill, context: ReadContext): Promise<PageRead> {
    const queries: string[] = [];
    let oldest: readonly PageRead[] = [];
    let mayBeOld = false;
    const made = await fill(async (sql, values) => {
      const parts = await this.#selectOnAll(sql, values, context);
      oldest = parts.map((part, shard) => older(oldest[shard] ?? part, part));
      mayBeOld ||= parts.some(({ freshness }) => freshness !== undefined);
      queries.push(sql);
      return parts.flatMap(({ rows }) => rows);
    });
    return {
      ...made,
      extent: extentForQueries(made.extent, queries),
      position: combined(oldest.map(({ position }) => position)),
      source: 'replica',
      ...((mayBeOld as boolean) && { freshness: 'no-primary' as const }),
    };
  }

  #selectOnAll(
    sql: string,
    values: readonly unknown[],
    context: ReadContext,
  ): Promise<readonly Part[]> {
    const extent = { table: this.#options.table, kind: 'offset', first: START, last: END } as const;
    const fill: Fill = async (select) => ({
      body: '',
      headers: { etag: '' },
      extent,
      rows: await select(sql, values),
    });
    const key = JSON.stringify([sql, values]);
    const { signal } = context;
    return Promise.all(
      this.#parts.map(
        (pages, shard) =>
          pages.read(key, fill, { ...forShard(context, shard), signal }) as Promise<Part>,
      ),
    );
  }
}

const older = (a: PageRead, b: PageRead): PageRead =>
  comparePositions(a.position, b.position) <= 0 ? a : b;

function forShard({ newest = false, seen }: MustShow, shard: number): MustShow {
  const own = byShard(seen)[shard];
  return { newest, ...(own && { seen: own }) };
}
