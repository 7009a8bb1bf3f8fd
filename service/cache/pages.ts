import {
  type Clock,
  type Found,
  LOWEST,
  type Position,
  type Question,
  type Reader,
  type Row,
  Unavailable,
  comparePositions,
  unlessAborted,
} from '../../common/mysql-client/index.ts';
import type { CacheMetrics } from '../metrics.ts';
import { type Basis, type Extent, extentForQueries } from './changes.ts';
import type { MustShow, Feed } from './feed.ts';

/** Retry delay while no member is readable. */
const AGAIN_MS = 50;

/** Runs one SELECT on a suitable member, and returns its rows. */
export type Select = (sql: string, values: readonly unknown[]) => Promise<readonly Row[]>;

/** A response to a GET, built from rows. Its body and headers are opaque to the cache. */
export interface MadePage {
  /** JSON text; empty when there is no such row. */
  readonly body: string;
  readonly headers: { readonly etag: string; readonly link?: string };
  readonly extent: Extent;
}

/** Builds a response from the database on a cache miss. */
export type Fill = (select: Select) => Promise<MadePage>;

/** The result of a read: the response, its source and its replication position. */
export interface PageRead extends MadePage, Basis {
  readonly source: 'cache' | 'primary' | 'replica';
  /**
   * `no-primary` means that the primary is unreachable or may have been replaced. The response may
   * then lack writes that were acknowledged more than a second ago.
   */
  readonly freshness?: 'no-primary';
}

/** The consistency requirements and the abort signal of a read. */
export interface ReadContext extends MustShow {
  /** Aborted at the request's deadline. */
  readonly signal: AbortSignal;
}

/**
 * A response store shared by all processes. The store may lose entries, reject them or return old
 * ones at any time. That is safe, because each entry carries its replication position, by which
 * readers detect a stale entry.
 */
export interface PageStore {
  /** Resolves with undefined on a miss or a timeout. Never rejects. */
  get(key: string): Promise<string | undefined>;
  /** Stores an entry with a TTL, without waiting for the result. */
  put(key: string, text: string, seconds: number): void;
}

export interface PagesOptions {
  readonly feed: Feed;
  readonly reader: Reader;
  readonly store: PageStore;
  /** TTL of a response in the store, in seconds. */
  readonly ttlS: number;
  readonly clock: Clock;
  readonly metrics: CacheMetrics;
}

/** The methods of {@link Pages} that the HTTP layer uses. */
export type PageCache = Pick<Pages, 'check' | 'read'>;

/**
 * A read-through cache of responses ("pages") over the shared store. A response either reflects
 * every write that was acknowledged more than a second ago, or is marked as possibly stale.
 */
export class Pages {
  readonly #options: PagesOptions;
  /** Lookups in flight, by key. Concurrent reads share them. */
  readonly #searches = new Map<string, Promise<PageRead>>();

  constructor(options: PagesOptions) {
    this.#options = options;
  }

  /**
   * Checks whether a response from the in-process cache may be served again. If the result is `may
   * be old`, the caller must mark the response as possibly stale ({@link PageRead.freshness}).
   */
  async check(page: Basis, must: MustShow): Promise<'current' | 'may be old' | 'outdated'> {
    const { feed, metrics } = this.#options;
    const isSure = await feed.catchUp(must);
    if (!feed.isUpToDate(page) || !(isSure || feed.knows(must.seen))) return 'outdated';
    metrics.hit('memory');
    return isSure ? 'current' : 'may be old';
  }

  /**
   * Reads a response from the store or from MySQL. Concurrent reads of one key share a lookup.
   * @param key the cache key. Equal keys must mean equal responses
   * @throws Unavailable when no member can be read before the signal is aborted
   */
  async read(key: string, fill: Fill, { signal, ...must }: ReadContext): Promise<PageRead> {
    const { feed } = this.#options;
    const { seen = LOWEST } = must;
    let isSure = await feed.catchUp(must);
    const needed = feed.position;
    while (!signal.aborted) {
      const search = isSure
        ? this.#shared(key, () => this.#find(key, fill))
        : this.#shared(`${key} with ${seen.epoch}:${seen.n}`, () => this.#ofAnyMember(seen, fill));
      try {
        const page = await unlessAborted(search, signal);
        // This read might have joined a lookup that an earlier request started. The result can then
        // lack recent writes that this read must see. In that case, repeat the lookup.
        const isEnough = comparePositions(page.position, needed) >= 0 || feed.isUpToDate(page);
        if (!isSure || isEnough) return page;
      } catch (error) {
        if (!signal.aborted && !(error instanceof Unavailable)) throw error;
        if (!isSure) await this.#pause(signal);
        isSure = false;
      }
    }
    throw new Unavailable('No member responded to the read in time. Retry it');
  }

  /**
   * Waits until a member is readable. Retrying earlier would only produce errors, and take CPU from
   * requests for other shards.
   */
  async #pause(signal: AbortSignal): Promise<void> {
    const { reader, clock } = this.#options;
    do await clock.sleep(AGAIN_MS, signal).catch(() => undefined);
    while (!signal.aborted && !reader.hasMembers());
  }

  #shared(key: string, search: () => Promise<PageRead>): Promise<PageRead> {
    return this.#searches.getOrInsertComputed(key, () =>
      search().finally(() => this.#searches.delete(key)),
    );
  }

  async #find(key: string, fill: Fill): Promise<PageRead> {
    const { feed, reader, store, ttlS, metrics } = this.#options;
    // A value that cannot be parsed, such as one that was set manually, counts as a miss.
    const stored = await store
      .get(key)
      .then(readPage)
      .catch(() => undefined);
    if (stored !== undefined && feed.isUpToDate(stored)) {
      metrics.hit('store');
      return stored;
    }
    const { position, latest } = feed;
    const page = await makePage(fill, (query) => reader.upTo(position, query, latest));
    metrics.filled(page.source);
    store.put(key, writePage(page), ttlS);
    return page;
  }

  /**
   * Reads from any member, and marks the result as possibly stale. Used while the primary is
   * unreachable or may have been replaced.
   */
  async #ofAnyMember(seen: Position, fill: Fill): Promise<PageRead> {
    const { reader } = this.#options;
    const page = await makePage(fill, (query) => reader.anyhow(seen, query));
    return { ...page, freshness: 'no-primary' };
  }
}

async function makePage(fill: Fill, find: (query: Question) => Promise<Found>): Promise<PageRead> {
  const all: Found[] = [];
  const queries: string[] = [];
  const made = await fill(async (sql, values) => {
    const found = await find({ sql, values });
    all.push(found);
    queries.push(sql);
    return found.rows;
  });
  // A response can be built from several queries. Use the oldest of their replication positions.
  const [oldest] = all.toSorted((a, b) => comparePositions(a.position, b.position));
  if (oldest === undefined)
    throw new Error('A function that fills the cache must call select() at least once');
  const extent = extentForQueries(made.extent, queries);
  return { ...made, extent, position: oldest.position, source: oldest.source };
}

/** Serializes a response for the store: one line of JSON metadata, then the body. */
export const writePage = ({ body, headers, extent, position }: PageRead): string =>
  `${JSON.stringify({ headers, extent, position })}\n${body}`;

export function readPage(stored: string | undefined): PageRead | undefined {
  if (stored === undefined) return undefined;
  const end = stored.indexOf('\n');
  const head = JSON.parse(stored.slice(0, end)) as Omit<PageRead, 'body' | 'source'>;
  return { ...head, body: stored.slice(end + 1), source: 'cache' };
}
