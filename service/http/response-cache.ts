import type { IncomingMessage } from 'node:http';
import type { Context, Middleware } from 'koa';
import { HTTP } from '../../common/names.ts';
import { Deadline, Unavailable } from '../../mysql-client/index.ts';
import type { MustShow } from '../cache/feed.ts';
import type { Fill, PageCache, PageRead } from '../cache/pages.ts';
import { PAGE_HEADERS, type SeenCookie, isKnown, readNginx } from './headers.ts';

/**
 * A process that can read nothing may be cut off: it gives the request back to nginx, which asks
 * the next one. Once nginx has held the request for so many milliseconds, the client gets the 503.
 */
const HAND_ON_MS = 6000;

export interface ResponseCacheParts {
  readonly cache: PageCache;
  readonly cookie: Pick<SeenCookie, 'read'>;
  /** Characters of all answers together that this process keeps. */
  readonly memorySize: number;
}

/** An answer as it is kept. */
interface Kept {
  readonly page: PageRead;
  readonly route: string;
}

/**
 * Keeps the last answers, by URL, and gives them again while their pages are up to date. Other
 * requests go on to the routes.
 */
export function responseCache({ cache, cookie, memorySize }: ResponseCacheParts): Middleware {
  const responses = new Recent<Kept>(memorySize, ({ page }) => page.body.length);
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
 * Reads a page for a route, which answers with it by `ctx.state.page`.
 * @param key names what the page shows: equal keys are equal pages
 * @param fill makes the page of rows when the cache has none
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
 * Sets `X-Freshness`. A 404 has it as well: the row may be new, and missing only on the member that
 * was read.
 */
function mayBeOld(ctx: Context, page: PageRead): PageRead {
  ctx.set(HTTP.freshness, 'no-primary');
  return { ...page, freshness: 'no-primary' };
}

function send(ctx: Context, { headers, body, freshness }: PageRead, nginxTtl: NginxTtl): void {
  ctx.set({ ...PAGE_HEADERS, ...headers });
  // To nginx a page that may be old is sent in full, and without a time: it must not keep it.
  const isSure = freshness === undefined;
  const status = isSure && isKnown(ctx.get('if-none-match'), headers.etag) ? 304 : 200;
  const until = isSure ? nginxTtl.until(ctx.req, status, performance.now()) : undefined;
  if (until !== undefined) ctx.set(HTTP.accelExpires, until);
  ctx.status = status;
  if (status === 304) return;
  ctx.type = 'application/json; charset=utf-8';
  ctx.body = body;
}

/** Characters that a name and its entry take beside their own. */
const ENTRY = 200;

/** What was kept last, by name, as much of it as there is room for. */
export class Recent<V> {
  readonly #kept = new Map<string, V>();
  readonly #most: number;
  readonly #lengthOf: (value: V) => number;
  #characters = 0;

  /**
   * @param most characters of all names and values together
   * @param lengthOf characters of a value
   */
  constructor(most: number, lengthOf: (value: V) => number) {
    this.#most = most;
    this.#lengthOf = lengthOf;
  }

  get(name: string): V | undefined {
    return this.#kept.get(name);
  }

  /** Keeps a value in the place of the one before; those that were kept longest ago make room. */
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

/** How long a moment lasts, and how many answers of one page in it nginx may keep. */
const MOMENT_MS = 50;
const RESPONSES = 8;
const UNTIL = /^@\d{1,12}$/;

/**
 * Says which answers nginx is told to keep. When its page has run out, all clients that ask in that
 * moment come through, thousands perhaps, and nginx would write each answer over the file of the
 * one before. A few are enough; more than one, since several nginx may ask, and all want the page.
 */
export class NginxTtl {
  readonly #told = new Map<string, number>();
  #since = -Infinity;

  /**
   * Until when the nginx that sent this request is to keep the answer. After a 304 it is always
   * told: it writes no file then, and without a new time its page counts as expired (nginx 1.22).
   * @param now milliseconds of a clock that never goes back
   * @returns undefined: it is not to keep it, or the request did not come from nginx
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
    const told = this.#told.get(page) ?? 0;
    if (told >= RESPONSES) return false;
    this.#told.set(page, told + 1);
    return true;
  }
}
