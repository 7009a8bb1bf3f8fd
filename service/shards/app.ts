import type { RequestListener } from 'node:http';
import type { Client } from '../../mysql-client/index.ts';
import { Pages, type PagesOptions } from '../cache/pages.ts';
import { type Api, type AppParts, type Routes, createApp } from '../http/app.ts';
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

/** The connections to a MySQL cluster, and what caches its rows. */
export interface Shard extends PagesOptions {
  readonly db: Client;
}

const { path, name: table } = property.resource;
const ROW = new RegExp(`^${path}/([^/]+)$`);

/**
 * Each shard has an app of its own for its rows and for the resources that are placed on it, so no
 * queue or limit is shared with a shard that is down. One more app has the list and POST of `property`.
 * Shard 0 also has all other paths.
 * @param parts those of an installation with only shard 0
 */
export function createShardedApp(
  parts: AppParts,
  shards: readonly [Shard, ...Shard[]],
): RequestListener {
  const { resources } = parts;
  const clients = shards.map(({ db }) => db);
  const guard = new PlacementGuard(parts, clients);
  const admit = resources.some(({ resource }) => isPlaced(resource)) && { admit: guard.middleware };
  // The shard of a resource is still being added.
  if (shards.length === 1) return createApp({ ...parts, ...admit });
  const common = { ...parts, memorySize: parts.memorySize / (shards.length + 1) };
  const apps = shards.map((shard, index) =>
    createApp({
      ...common,
      ...admit,
      db: shard.db,
      cache: new Pages(shard),
      startupProbe: () => checkShards(clients, resources, guard),
      cookie: cookieOf(parts.secret, index),
    }),
  );
  const map = new ShardMap(clients);
  const ofAll = createApp({
    ...common,
    resources: [acrossShards(map, new Creates(clients, map))],
    cache: new MergedPages({ ...shards[0], table, shards, map }),
    cookie: new AllCookies(parts.secret, shards.length),
  });
  const placedAt = placedByPath(resources);
  return (request, response) => {
    const { pathname = '' } = URL.parse(request.url ?? '', 'http://api') ?? {};
    const placed = placedAt(pathname);
    const app = placed ? (apps[homeOf(placed)] ?? apps[0]) : apps[shardFor(pathname)];
    (app ?? ofAll)(request, response);
  };
}

/** @returns -1 for the collection */
function shardFor(pathname: string): number {
  if (pathname === path) return -1;
  // The router decodes the id, too.
  const id = Number(ROW.exec(pathname)?.[1]?.replaceAll(/%3(\d)/g, '$1'));
  return Number.isSafeInteger(id) && id > 0 ? shardOfId(id) : 0;
}

/** The routes for the collection, and for ids of no shard that this process knows. */
const acrossShards = (map: ShardMap, creates: Creates): Routes => ({
  resource: property.resource,
  add(router, api) {
    router.get(path, async (ctx) => {
      const request = readListQuery(ctx.querystring, api.cursors);
      ctx.state.page = await api.read(ctx, listKey(request), fillMergedList(request, api.cursors));
    });
    // Such a row does not exist, unless its shard was added after this process started.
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
