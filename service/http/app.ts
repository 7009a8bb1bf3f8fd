import type { RequestListener } from 'node:http';
import { Router } from '@koa/router';
import Koa, { type Middleware } from 'koa';
import type { Logger } from 'pino';
import type { AuthMode } from '../../common/config/sections/api.ts';
import { type Client, Semaphore, endOfTurn } from '../../common/mysql-client/index.ts';
import { HTTP } from '../../common/names.ts';
import { quoted } from '../../common/sql/quote.ts';
import { type Access, OPEN_ACCESS } from '../access/access.ts';
import type { MustShow } from '../cache/feed.ts';
import type { PageCache, PageRead } from '../cache/pages.ts';
import type { ServiceMetrics } from '../metrics.ts';
import { openApiDocument } from '../resource/openapi.ts';
import { Cursors } from '../resource/parameters.ts';
import type { Resource } from '../resource/resource.ts';
import { Problem, sendError, noSuchPath, notNow } from './errors.ts';
import { SeenCookie, commonHeaders, requestIdOf } from './headers.ts';
import { type Read, createRead, responseCache } from './response-cache.ts';
import { type Write, createWrite } from './waiting-writes.ts';

/**
 * Maximum number of concurrent reads; further reads are queued. Without a limit, the reads would
 * compete for the CPU until all of them timed out, and nginx would retry every one. The limit
 * equals the number of read connections: 40 to each of three members.
 */
const READS_AT_ONCE = 120;

/** A resource, and the function that registers its routes. */
export interface Routes {
  readonly resource: Resource;
  add(router: Router, api: Api): void;
}

/** The helpers that a resource's route handlers use. */
export interface Api {
  readonly read: Read;
  readonly write: Write;
  readonly cursors: Cursors;
}

export interface AppDependencies {
  readonly resources: readonly Routes[];
  readonly db: Client;
  readonly cache: PageCache;
  /** Capacity of the in-process response cache, in characters. */
  readonly memorySize: number;
  /** Signs cookies and cursors. */
  readonly secret: string;
  /** Aborted when this process stops. */
  readonly stopping: AbortSignal;
  readonly log: Logger;
  readonly metrics: ServiceMetrics;
  readonly readDeadlineMs: number;
  /** Access control. Default: all requests are allowed. */
  readonly access?: Access;
  /**
   * Returns the pending startup check that writes must wait for, or undefined once it has passed.
   */
  readonly startupCheck?: () => Promise<unknown> | undefined;
  /** The read-your-writes cookie. Default: `holdfast_seen`. */
  readonly cookie?: Pick<SeenCookie, 'read' | 'write'>;
  /**
   * A custom check for `/startupz`, instead of reading every table. To fail the probe, reject with
   * a Problem.
   */
  readonly startupProbe?: () => Promise<unknown>;
  /** Middleware that runs before the cache and the routes. */
  readonly admit?: Middleware;
}

declare module 'koa' {
  /** `ctx.state`: per-request data that the middleware shares. */
  interface DefaultState {
    requestId: string;
    /** When this process read the request's headers, on the clock of `performance.now()`. */
    receivedAt: number;
    /** The name of the client whose token was verified. */
    client?: string;
    /** The consistency requirements of this read. */
    mustShow: MustShow;
    /** The response that a route has produced. The cache middleware sends and stores it. */
    page?: PageRead;
    /** On a cache hit, the route that originally produced the response. */
    keptRoute?: string;
  }
  /** The properties that the router adds to `ctx`. */
  interface DefaultContext {
    _matchedRoute?: string;
    /** The routes that match this path, for any method. */
    matched?: readonly { readonly methods: readonly string[] }[];
    params: Readonly<Record<string, string>>;
  }
}

/** Builds the request pipeline. Its middleware is defined below, in order. */
export function createApp(dependencies: AppDependencies): RequestListener {
  const { resources, cache, memorySize, secret, stopping, log, readDeadlineMs } = dependencies;
  const { access = OPEN_ACCESS, cookie = new SeenCookie(secret) } = dependencies;
  const app = new Koa();
  // `withErrors` handles and logs errors, so disable Koa's own error output.
  app.silent = true;
  app.use(logged(dependencies));
  app.use(withErrors(log));
  app.use(access.guard);
  if (dependencies.admit !== undefined) app.use(dependencies.admit);
  app.use(together);
  app.use(forReads(responseCache({ cache, cookie, memorySize })));
  app.use(forReads(inTurn(new Semaphore(READS_AT_ONCE))));
  // Match paths exactly. The server has already removed a trailing slash (canonical-url.ts).
  const router = new Router({ strict: true, sensitive: true });
  const write = createWrite({ ...dependencies, cookie });
  const api = {
    read: createRead(cache, readDeadlineMs),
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
  addStartupRoute(router, dependencies);
  app.use(router.routes());
  app.use(noRoute);
  const handle = app.callback();
  return (request, response) => void handle(request, response);
}

/** A request that takes this long is logged. */
const SLOW_MS = 500;

/** Assigns the request ID, and records the outcome in the metrics and the log. */
function logged({ stopping, log, metrics }: AppDependencies): Middleware {
  return async (ctx, next) => {
    const startedAt = performance.now();
    const requestId = requestIdOf(ctx.headers);
    ctx.set(commonHeaders(requestId));
    ctx.state.requestId = requestId;
    ctx.state.receivedAt = startedAt;
    await next();
    // During shutdown, close each connection after its response, so that no request is cut off.
    if (stopping.aborted) ctx.set('connection', 'close');
    const ms = performance.now() - startedAt;
    const { method, path, status, state } = ctx;
    const route = ctx._matchedRoute ?? state.keptRoute ?? 'none';
    metrics.answered(ms / 1000, { method, route, status });
    const isSlow = ms >= SLOW_MS;
    if (!isSlow && !log.isLevelEnabled('debug')) return;
    const line = { requestId, method, path, route, status, ms: Math.round(ms * 10) / 10 };
    // The client does not see the 503 of a request that nginx sends again.
    const isHandedBack = ctx.res.hasHeader(HTTP.accelRedirect);
    if (isSlow) log.info({ ...line, ...(isHandedBack && { isHandedBack }) }, 'Slow request');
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

/** Lets requests from one event loop iteration proceed as a group, which uses less CPU. */
const together: Middleware = async (ctx, next) => {
  await endOfTurn();
  await unlessGone(ctx, next);
};

/**
 * Skips a queued request whose client has disconnected. The status 408 is set only for the metrics.
 */
const unlessGone: Middleware = async (ctx, next) => {
  if (ctx.writable) await next();
  else ctx.status = 408;
};

/** Applies middleware only to API reads. Writes and health checks skip it. */
const forReads =
  (step: Middleware): Middleware =>
  (ctx, next) =>
    ['GET', 'HEAD'].includes(ctx.method) && ctx.path.startsWith('/api/') ? step(ctx, next) : next();

/** Limits the number of concurrent requests. */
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
    // The process is ready even without a primary, because reads continue and writes wait.
    if (stopping.aborted) throw notNow('This process is shutting down');
    ctx.body = { status: 'ready' };
  });
}

/** A query that fails until the resource's table has all its columns. */
export const startupQuery = ({ columns, name }: Resource): string =>
  `SELECT ${columns} FROM ${quoted(name)} LIMIT 1`;

/** Adds `/startupz`, which succeeds once every table has been read. It needs no token. */
function addStartupRoute(
  router: Router,
  { db, resources, readDeadlineMs, startupProbe }: AppDependencies,
): void {
  const readAll = (): Promise<unknown> => {
    const signal = AbortSignal.timeout(readDeadlineMs);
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

/** Handles unmatched requests with 404, or 405 and an Allow header. OPTIONS is always allowed. */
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
