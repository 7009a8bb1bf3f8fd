import type { RequestListener } from 'node:http';
import { Router } from '@koa/router';
import Koa, { type Middleware } from 'koa';
import type { Logger } from 'pino';
import type { AuthMode } from '../../config/sections/api.ts';
import { type Client, Semaphore, endOfTurn } from '../../mysql-client/index.ts';
import { type Access, OPEN_ACCESS } from '../access/access.ts';
import type { MustShow } from '../cache/feed.ts';
import type { PageCache, PageRead } from '../cache/pages.ts';
import type { Tuning } from '../compat.ts';
import type { ServiceMetrics } from '../metrics.ts';
import { openApiDocument } from '../resource/openapi.ts';
import { Cursors } from '../resource/parameters.ts';
import type { Resource } from '../resource/resource.ts';
import { Problem, sendError, noSuchPath, notNow } from './errors.ts';
import { SeenCookie, commonHeaders, requestIdOf } from './headers.ts';
import { type Read, createRead, responseCache } from './response-cache.ts';
import { type Write, createWrite } from './waiting-writes.ts';

/**
 * The most reads that are in flight at once; the others wait in a queue. More would share the
 * CPU, so that all of them come too late instead of some, and nginx would ask each again. The
 * connections to three members are as many (40 each).
 */
const READS_AT_ONCE = 120;

/** A resource, and what adds its routes. */
export interface Routes {
  readonly resource: Resource;
  add(router: Router, api: Api): void;
}

/** What the routes of a resource work with. */
export interface Api {
  readonly read: Read;
  readonly write: Write;
  readonly cursors: Cursors;
}

export interface AppParts {
  readonly resources: readonly Routes[];
  readonly db: Client;
  readonly cache: PageCache;
  /** Characters of answers that this process keeps. */
  readonly memorySize: number;
  /** Signs cookies and cursors. */
  readonly secret: string;
  /** Aborted when this process stops. */
  readonly stopping: AbortSignal;
  readonly log: Logger;
  readonly metrics: ServiceMetrics;
  readonly tuning: Tuning;
  /** Default: anyone may do anything. */
  readonly access?: Access;
  /** Returns what writes must wait for, while it is pending. */
  readonly startupCheck?: () => Promise<unknown> | undefined;
  /** Default: `holdfast_seen`. */
  readonly cookie?: Pick<SeenCookie, 'read' | 'write'>;
  /** Replaces the check of `/startupz`, and rejects with a Problem. */
  readonly startupProbe?: () => Promise<unknown>;
  /** A step before the cache and the routes. */
  readonly admit?: Middleware;
}

declare module 'koa' {
  /** `ctx.state`: what the steps of a request leave for each other. */
  interface DefaultState {
    requestId: string;
    /** The name of the client whose token was verified. */
    client?: string;
    /** What a page must show to be this read's answer. */
    mustShow: MustShow;
    /** The page that a route answers with: the response cache sends it, and keeps it. */
    page?: PageRead;
    /** The route that made an answer which is given again. */
    keptRoute?: string;
  }
  /** What the router adds to `ctx`. */
  interface DefaultContext {
    _matchedRoute?: string;
    /** The routes of this path, whatever their method. */
    matched?: readonly { readonly methods: readonly string[] }[];
    params: Readonly<Record<string, string>>;
  }
}

/** The way of every request, from the top to the bottom of this file. */
export function createApp(parts: AppParts): RequestListener {
  const { resources, cache, memorySize, secret, stopping, log, tuning } = parts;
  const { access = OPEN_ACCESS, cookie = new SeenCookie(secret) } = parts;
  const app = new Koa();
  // Errors are answered and logged below; the framework's own way prints them.
  app.silent = true;
  app.use(logged(parts));
  app.use(withErrors(log));
  app.use(access.guard);
  if (parts.admit !== undefined) app.use(parts.admit);
  app.use(together);
  app.use(forReads(responseCache({ cache, cookie, memorySize })));
  app.use(forReads(inTurn(new Semaphore(READS_AT_ONCE))));
  // Paths are taken as they are: no other case, no slash at the end.
  const router = new Router({ strict: true, sensitive: true });
  const write = createWrite({ ...parts, cookie });
  const api = {
    read: createRead(cache, tuning.readDeadlineMs),
    write,
    cursors: new Cursors(secret),
  };
  for (const resource of resources) resource.add(router, api);
  addDescription(
    router,
    resources.map(({ resource }) => resource),
    access.mode,
  );
  addHealthRoutes(router, stopping);
  addStartupRoute(router, parts);
  app.use(router.routes());
  app.use(noRoute);
  const handle = app.callback();
  return (request, response) => void handle(request, response);
}

/** Gives each request its id, and says how it went: in the metrics, and in a line of the log. */
function logged({ stopping, log, metrics, tuning }: AppParts): Middleware {
  return async (ctx, next) => {
    const startedAt = performance.now();
    const requestId = requestIdOf(ctx.headers);
    ctx.set(commonHeaders(requestId));
    ctx.state.requestId = requestId;
    await next();
    // A process that stops ends each connection with its response, so that none is cut.
    if (stopping.aborted) ctx.set('connection', 'close');
    const ms = performance.now() - startedAt;
    const { method, path, status, state } = ctx;
    const route = ctx._matchedRoute ?? state.keptRoute ?? 'none';
    metrics.answered(ms / 1000, { method, route, status });
    const isSlow = ms >= tuning.slowMs;
    if (!isSlow && !log.isLevelEnabled('debug')) return;
    const line = { requestId, method, path, route, status, ms: Math.round(ms * 10) / 10 };
    if (isSlow) log.info(line, 'Slow request');
    else log.debug(line, 'Request completed');
  };
}

const withErrors =
  (log: Logger): Middleware =>
  async (ctx, next) => {
    try {
      await next();
    } catch (error) {
      sendError(ctx, error);
      const line = { requestId: ctx.state.requestId, err: error };
      if (ctx.status === 500) log.error(line, 'Request failed with an internal error');
    }
  };

/** Requests that arrive together take each step together, which is faster. */
const together: Middleware = async (ctx, next) => {
  await endOfTurn();
  await unlessGone(ctx, next);
};

/** A client that has left while it waited gets no response; the status is for the metrics. */
const unlessGone: Middleware = async (ctx, next) => {
  if (ctx.writable) await next();
  else ctx.status = 408;
};

/** A step for reads of the API only: writes and health checks skip it. */
const forReads =
  (step: Middleware): Middleware =>
  (ctx, next) =>
    ['GET', 'HEAD'].includes(ctx.method) && ctx.path.startsWith('/api/') ? step(ctx, next) : next();

/** Lets only so many requests in at once. */
const inTurn =
  (places: Semaphore): Middleware =>
  async (ctx, next) => {
    await places.acquire();
    try {
      await unlessGone(ctx, next);
    } finally {
      places.release();
    }
  };

function addDescription(router: Router, resources: readonly Resource[], auth: AuthMode): void {
  const description = JSON.stringify(openApiDocument(resources, auth));
  router.get('/api/openapi.json', (ctx) => {
    ctx.type = 'application/json';
    ctx.body = description;
  });
}

function addHealthRoutes(router: Router, stopping: AbortSignal): void {
  router.get('/healthz', (ctx) => {
    ctx.body = { status: 'alive' };
  });
  router.get('/readyz', (ctx) => {
    // Without a primary it is ready all the same: reads go on, and writes wait.
    if (stopping.aborted) throw notNow('This process is shutting down');
    ctx.body = { status: 'ready' };
  });
}

/** A query that fails until the resource's table has all its columns. */
export const startupQuery = ({ columns, name }: Resource): string =>
  `SELECT ${columns} FROM \`${name}\` LIMIT 1`;

/** Succeeds from the first time that every table could be read. It needs no token. */
function addStartupRoute(router: Router, { db, resources, tuning, startupProbe }: AppParts): void {
  const readAll = (): Promise<unknown> => {
    const signal = AbortSignal.timeout(tuning.readDeadlineMs);
    const reads = resources.map(({ resource }) => db.read(startupQuery(resource), [], { signal }));
    return Promise.all(reads).catch((cause: unknown) => {
      throw notNow('This process has not read from the database yet', cause);
    });
  };
  let hasRead = false;
  router.get('/startupz', async (ctx) => {
    if (!hasRead) await (startupProbe ?? readAll)();
    hasRead = true;
    ctx.body = { status: 'started' };
  });
}

/** What no route answers: 404, or 405 with what is allowed; OPTIONS is always allowed. */
const noRoute: Middleware = (ctx) => {
  const methods = [...new Set(ctx.matched?.flatMap((route) => route.methods))];
  if (methods.length === 0) throw noSuchPath();
  const allow = [...methods, 'OPTIONS'].sort().join(', ');
  if (ctx.method !== 'OPTIONS') {
    const detail = `${ctx.method} is not allowed for this path. Allowed methods: ${allow}`;
    throw new Problem(405, { detail, headers: { allow } });
  }
  ctx.set('allow', allow);
  ctx.status = 204;
};
