import type { RequestListener } from 'node:http';
import type { Client } from '../../common/mysql-client/index.ts';
import { Pages, type PagesOptions } from '../cache/pages.ts';
import { type Api, type AppDependencies, type Routes, createApp } from '../http/app.ts';
import { routes as property } from '../property/routes.ts';
import { listKey } from '../property/sql.ts';
import { readListQuery } from '../resource/parameters.ts';
import { Creates } from './creates.ts';
import { ShardMap } from './known-map.ts';
import { fillMergedList } from './list.ts';
import { shardOfId } from './map.ts';
import { MergedPages } from './merged-pages.ts';
import { PlacementGuard } from './placement-guard.ts';
import { homeOf, isPlaced, placedByPath } from './placement.ts';
import { AllCookies, cookieOf } from './positions.ts';
import { checkShards } from './startup.ts';

/** The client and the cache components of one MySQL cluster. */
export interface Shard extends PagesOptions {
  readonly db: Client;
}

const { path, name: table } = property.resource;
const ROW = new RegExp(`^${path}/([^/]+)$`);

/**
 * Builds one Koa app per shard, so that a shard that is down cannot fill another shard's queues.
 * Each app serves its shard's rows, and the resources assigned to that shard. An additional app
 * handles the list and POST of `property`, which span shards. The app of shard 0 also handles all
 * other paths.
 * @param dependencies the same as for an installation with only shard 0
 */
export function createShardedApp(
  dependencies: AppDependencies,
  shards: readonly [Shard, ...Shard[]],
): RequestListener {
  const { resources } = dependencies;
  const clients = shards.map(({ db }) => db);
  const guard = new PlacementGuard(dependencies, clients);
  const admit = resources.some(({ resource }) => isPlaced(resource)) && { admit: guard.middleware };
  // This process may know only one shard while a resource is assigned to another shard that is
  // still being added. In that case, build a single app. The `admit` middleware rejects requests
  // for that resource.
  if (shards.length === 1) return createApp({ ...dependencies, ...admit });
  const common = { ...dependencies, memorySize: dependencies.memorySize / (shards.length + 1) };
  const apps = shards.map((shard, index) =>
    createApp({
      ...common,
      ...admit,
      db: shard.db,
      cache: new Pages(shard),
      startupProbe: () => checkShards(clients, resources, guard),
      cookie: cookieOf(dependencies.secret, index),
    }),
  );
  const map = new ShardMap(clients);
  const ofAll = createApp({
    ...common,
    resources: [acrossShards(map, new Creates(clients, map))],
    cache: new MergedPages({ ...shards[0], table, shards, map }),
    cookie: new AllCookies(dependencies.secret, shards.length),
  });
  const placedAt = placedByPath(resources);
  return (request, response) => {
    const { pathname = '' } = URL.parse(request.url ?? '', 'http://api') ?? {};
    const placed = placedAt(pathname);
    const app = placed ? (apps[homeOf(placed)] ?? apps[0]) : apps[shardFor(pathname)];
    (app ?? ofAll)(request, response);
  };
}

/**
 * Routes a URL path to a shard.
 * @returns the shard's number, or -1 for the collection path (list and POST), which spans all
 * shards
 */
function shardFor(pathname: string): number {
  if (pathname === path) return -1;
  // Decode percent-encoded digits, as the router does.
  const id = Number(ROW.exec(pathname)?.[1]?.replaceAll(/%3(\d)/g, '$1'));
  return Number.isSafeInteger(id) && id > 0 ? shardOfId(id) : 0;
}

/** The routes for the collection, and for ids whose shard this process does not know. */
const acrossShards = (map: ShardMap, creates: Creates): Routes => ({
  resource: property.resource,
  add(router, api) {
    router.get(path, async (ctx) => {
      const request = readListQuery(ctx.querystring, api.cursors);
      ctx.state.page = await api.read(ctx, listKey(request), fillMergedList(request, api.cursors));
    });
    // This process does not know the row's shard, which may have been added after the process
    // started. Setting `newest` makes the read reload the shard map, to check whether that shard
    // exists.
    const read: Api['read'] = (ctx, key, fill) => {
      ctx.state.mustShow = { newest: true };
      return api.read(ctx, key, fill);
    };
    const write: Api['write'] = (ctx, work) =>
      api.write(ctx, async (db, limits) => {
        if (ctx.method === 'POST') return creates.run(work, limits);
        await map.untilComplete(limits.signal);
        return work(db, limits);
      });
    property.add(router, { ...api, read, write });
  },
});
