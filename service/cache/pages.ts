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
} from '../../mysql-client/index.ts';
import type { CacheMetrics } from '../metrics.ts';
import { type Basis, type Extent, extentForQueries } from './changes.ts';
import type { MustShow, Feed } from './feed.ts';

/** Milliseconds between two tries while no member can be read. */
const AGAIN_MS = 50;

/** Sends one SELECT somewhere, and gives its rows. */
export type Select = (sql: string, values: readonly unknown[]) => Promise<readonly Row[]>;

/** The answer to a GET, as it was made of rows. The cache does not look into it. */
export interface MadePage {
  /** JSON text; empty when there is no such row. */
  readonly body: string;
  readonly headers: { readonly etag: string; readonly link?: string };
  readonly extent: Extent;
}

/** Makes a page of rows. */
export type Fill = (select: Select) => Promise<MadePage>;

/** A page that a read is answered with. */
export interface PageRead extends MadePage, Basis {
  readonly source: 'cache' | 'primary' | 'replica';
  /**
   * `no-primary`: no primary is reached, or another may have followed it. So the page may lack
   * writes that were acknowledged more than a second ago.
   */
  readonly freshness?: 'no-primary';
}

/** What a read asks for beside its page. */
export interface ReadContext extends MustShow {
  /** Aborted at the request's deadline. */
  readonly signal: AbortSignal;
}

/**
 * Keeps pages for all processes. It may lose them, refuse them, or give back old ones at any
 * time: a page says itself how old it is.
 */
export interface PageStore {
  /** Resolves with undefined when there is none, or no answer in time. Never rejects. */
  get(key: string): Promise<string | undefined>;
  /** Returns at once. */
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

/** What the request path needs of {@link Pages}. */
export type PageCache = Pick<Pages, 'check' | 'read'>;

/**
 * Finds pages in the store that all processes share, or makes them of rows. They lack no write
 * that was acknowledged more than a second ago, or say so.
 */
export class Pages {
  readonly #options: PagesOptions;
  /** Searches that are in flight. */
  readonly #searches = new Map<string, Promise<PageRead>>();

  constructor(options: PagesOptions) {
    this.#options = options;
  }

  /**
   * Says whether a page that was read before may be shown again. `may be old`: yes, with a
   * {@link PageRead.freshness}.
   */
  async check(page: Basis, must: MustShow): Promise<'current' | 'may be old' | 'outdated'> {
    const { feed, metrics } = this.#options;
    const isSure = await feed.catchUp(must);
    if (!feed.isUpToDate(page) || !(isSure || feed.knows(must.seen))) return 'outdated';
    metrics.hit('memory');
    return isSure ? 'current' : 'may be old';
  }

  /**
   * Reads a page. However many ask for it, this process looks for it once.
   * @param key names what the page shows: equal keys are equal pages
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
        // A search that had begun before this read may lack what the read must show.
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

  /** Attempts without a member only build errors, which takes CPU from requests for other shards. */
  async #pause(signal: AbortSignal): Promise<void> {
    const { reader, clock } = this.#options;
    do await clock.sleep(AGAIN_MS, signal).catch(() => undefined);
    while (!signal.aborted && !reader.hasMembers());
  }

  #shared(key: string, search: () => Promise<PageRead>): Promise<PageRead> {
    const page = this.#searches.get(key) ?? search().finally(() => this.#searches.delete(key));
    this.#searches.set(key, page);
    return page;
  }

  async #find(key: string, fill: Fill): Promise<PageRead> {
    const { feed, reader, store, ttlS, metrics } = this.#options;
    // Whatever else stands there, such as a value that was set manually, is no page.
    const stored = await store
      .get(key)
      .then(readPage)
      .catch(() => undefined);
    if (stored !== undefined && feed.isUpToDate(stored)) {
      metrics.hit('store');
      return stored;
    }
    const { position, latest } = feed;
    const page = await makePage(fill, (request) => reader.upTo(position, request, latest));
    metrics.filled(page.source);
    store.put(key, writePage(page), ttlS);
    return page;
  }

  /** While no primary is sure to be the only one. */
  async #ofAnyMember(seen: Position, fill: Fill): Promise<PageRead> {
    const { reader } = this.#options;
    const page = await makePage(fill, (request) => reader.anyhow(seen, request));
    return { ...page, freshness: 'no-primary' };
  }
}

async function makePage(
  fill: Fill,
  find: (request: Question) => Promise<Found>,
): Promise<PageRead> {
  const all: Found[] = [];
  const queries: string[] = [];
  const made = await fill(async (sql, values) => {
    const found = await find({ sql, values });
    all.push(found);
    queries.push(sql);
    return found.rows;
  });
  // The page is as old as the oldest of its rows.
  const [oldest] = all.toSorted((a, b) => comparePositions(a.position, b.position));
  if (oldest === undefined)
    throw new Error('A function that fills the cache must call select() at least once');
  const extent = extentForQueries(made.extent, queries);
  return { ...made, extent, position: oldest.position, source: oldest.source };
}

/** A line of JSON that says what the page rests on, then its body. */
export const writePage = ({ body, headers, extent, position }: PageRead): string =>
  `${JSON.stringify({ headers, extent, position })}\n${body}`;

export function readPage(stored: string | undefined): PageRead | undefined {
  if (stored === undefined) return undefined;
  const end = stored.indexOf('\n');
  const head = JSON.parse(stored.slice(0, end)) as Omit<PageRead, 'body' | 'source'>;
  return { ...head, body: stored.slice(end + 1), source: 'cache' };
}
