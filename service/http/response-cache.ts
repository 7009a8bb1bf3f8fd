import type { IncomingMessage } from 'node:http';
import type { Context, Middleware } from 'koa';
import { Deadline, Unavailable } from '../../common/mysql-client/index.ts';
import { HTTP } from '../../common/names.ts';
import type { MustShow } from '../cache/feed.ts';
import type { Fill, PageCache, PageRead } from '../cache/pages.ts';
import { PAGE_HEADERS, type SeenCookie, isKnown, readNginx } from './headers.ts';

/**
 * How long a request may be passed between web processes. A process that cannot read from any
 * member may be partitioned, so it hands the request back to nginx, which tries the next process.
 * Once the request has spent this long in nginx, the client gets a 503 instead.
 */
const HAND_ON_MS = 6000;

export interface ResponseCacheDependencies {
  readonly cache: PageCache;
  readonly cookie: Pick<SeenCookie, 'read'>;
  /** Capacity of the in-process response cache, in characters. */
  readonly memorySize: number;
}

/** An entry of the in-process response cache. */
interface CacheEntry {
  readonly page: PageRead;
  readonly route: string;
}

/**
 * Caches recent responses in memory by URL, and serves them while they are fresh. Other requests
 * continue to the routes.
 */
export function responseCache({
  cache,
  cookie,
  memorySize,
}: ResponseCacheDependencies): Middleware {
  const responses = new Recent<CacheEntry>(memorySize, ({ page }) => page.body.length);
  const nginxTtl = new NginxTtl();
  return async (ctx, next) => {
    const { url, headers } = ctx;
    const seen = cookie.read(headers.cookie);
    const newest = /no-cache/i.test(headers['cache-control'] ?? '');
    const mustShow: MustShow = { newest, ...(seen && { seen }) };
    const kept = responses.get(url);
    const state = kept && (await cache.check(kept.page, mustShow));
    if (kept !== undefined && state !== 'outdated') {
      ctx.state.keptRoute = kept.route;
      const page = state === 'may be old' ? mayBeOld(ctx, kept.page) : kept.page;
      return send(ctx, page, nginxTtl);
    }
    ctx.state.mustShow = mustShow;
    await next();
    const {
      state: { page },
      _matchedRoute: route = '',
    } = ctx;
    if (page === undefined) return undefined;
    if (page.freshness === undefined) responses.keep(url, { page, route });
    return send(ctx, page, nginxTtl);
  };
}

/**
 * Returns a response from the cache, or builds the response on a miss. To send the response, a
 * route handler assigns it to `ctx.state.page`.
 * @param key the cache key. Requests with the same key must have the same response
 * @param fill builds the response from the database
 */
export type Read = (ctx: Context, key: string, fill: Fill) => Promise<PageRead>;

export const createRead =
  (cache: PageCache, timeoutMs: number): Read =>
  async (ctx, key, fill) => {
    using deadline = new Deadline(timeoutMs, () => new Error('The read timed out'));
    try {
      const page = await cache.read(key, fill, { ...ctx.state.mustShow, signal: deadline.signal });
      return page.freshness === undefined ? page : mayBeOld(ctx, page);
    } catch (error) {
      const waitedMs = readNginx(ctx.headers)?.waitedMs ?? Infinity;
      if (error instanceof Unavailable && waitedMs <= HAND_ON_MS)
        ctx.set(HTTP.accelRedirect, HTTP.againLocation);
      throw error;
    }
  };

/**
 * Marks a response as possibly stale with the `X-Freshness` header. A 404 can be stale too, because
 * the row may exist but not have reached the queried member yet.
 */
function mayBeOld(ctx: Context, page: PageRead): PageRead {
  ctx.set(HTTP.freshness, 'no-primary');
  return { ...page, freshness: 'no-primary' };
}

function send(ctx: Context, { headers, body, freshness }: PageRead, nginxTtl: NginxTtl): void {
  ctx.set<string>({ ...PAGE_HEADERS, ...headers });
  // nginx must not cache a possibly stale response, so send it in full and without an expiry time.
  const isSure = freshness === undefined;
  const status = isSure && isKnown(ctx.get('if-none-match'), headers.etag) ? 304 : 200;
  const until = isSure ? nginxTtl.until(ctx.req, status, performance.now()) : undefined;
  if (until !== undefined) ctx.set(HTTP.accelExpires, until);
  ctx.status = status;
  if (status === 304) return;
  ctx.type = 'application/json; charset=utf-8';
  ctx.body = body;
}

/** The estimated overhead of each entry, in characters. */
const ENTRY = 200;

/** A size-limited map that evicts the least recently written entries. */
export class Recent<V> {
  readonly #kept = new Map<string, V>();
  readonly #most: number;
  readonly #lengthOf: (value: V) => number;
  #characters = 0;

  /**
   * @param most the maximum total length of the map's keys and values, in characters
   * @param lengthOf returns a value's size in characters
   */
  constructor(most: number, lengthOf: (value: V) => number) {
    this.#most = most;
    this.#lengthOf = lengthOf;
  }

  get(name: string): V | undefined {
    return this.#kept.get(name);
  }

  /** Stores or replaces a value, and evicts the oldest entries if the capacity is exceeded. */
  keep(name: string, value: V): void {
    this.#drop(name);
    this.#kept.set(name, value);
    this.#characters += this.#sizeOf(name, value);
    for (const oldest of this.#kept.keys()) {
      if (this.#characters <= this.#most) break;
      this.#drop(oldest);
    }
  }

  #drop(name: string): void {
    const value = this.#kept.get(name);
    if (value === undefined) return;
    this.#kept.delete(name);
    this.#characters -= this.#sizeOf(name, value);
  }

  #sizeOf(name: string, value: V): number {
    return name.length + this.#lengthOf(value) + ENTRY;
  }
}

/** nginx may cache at most RESPONSES responses per URL in each window of MOMENT_MS. */
const MOMENT_MS = 50;
const RESPONSES = 8;
const UNTIL = /^@\d{1,12}$/;

/**
 * Marks only a few responses per URL and time window as cacheable by nginx. When a cache entry
 * expires, nginx may forward thousands of concurrent requests for that URL, and would rewrite the
 * cache file for each response. One cacheable response would be too few, because each nginx
 * instance has its own cache.
 */
export class NginxTtl {
  readonly #told = new Map<string, number>();
  #since = -Infinity;

  /**
   * Returns the X-Accel-Expires header, which tells nginx how long to cache a response. A 304 is
   * exempt from the limit on cacheable responses, because nginx writes no cache file for a 304.
   * Also, nginx 1.22 would treat its cache entry as expired after a 304 without the header.
   * @param now monotonic time in milliseconds
   * @returns undefined if nginx must not cache the response, or the request did not come from nginx
   */
  until(
    { url, headers }: Pick<IncomingMessage, 'url' | 'headers'>,
    status: 200 | 304,
    now: number,
  ): string | undefined {
    const until = headers[HTTP.edgeUntil];
    if (typeof until !== 'string' || !UNTIL.test(until)) return undefined;
    return status === 304 || this.#tells(`${headers.host}${url}`, now) ? until : undefined;
  }

  #tells(page: string, now: number): boolean {
    if (now - this.#since >= MOMENT_MS) {
      this.#told.clear();
      this.#since = now;
    }
    const count = this.#told.get(page) ?? 0;
    if (count >= RESPONSES) return false;
    this.#told.set(page, count + 1);
    return true;
  }
}
