/*
 * The REST API server (Koa). It connects to each MySQL cluster, waits for the migrations, and serves
 * the API and its metrics until SIGTERM or SIGINT.
 *
 * - http/: the request pipeline, which starts in app.ts
 * - access/: bearer tokens and origin checks
 * - resource/: validation, table schemas and OpenAPI, derived from a list of fields
 * - property/: the reference resource, with its routes and SQL
 * - cache/: the response cache in Redis, and the change feed that invalidates it
 * - shards/: routing across several MySQL clusters
 */
import './v8-flags.ts';
import { createServer } from 'node:http';
import { readShards } from '../common/config/shard-access.ts';
import { createLog } from '../common/log.ts';
import { type ClientOptions, connect, systemClock } from '../common/mysql-client/index.ts';
import { acknowledgments } from '../common/mysql/members.ts';
import { createAccess } from './access/access.ts';
import { Feed } from './cache/feed.ts';
import { Pages } from './cache/pages.ts';
import { createStore } from './cache/redis.ts';
import { WRONG_SETTINGS, orExit, readServiceConfig } from './config.ts';
import { createApp, startupQuery } from './http/app.ts';
import { withSelfTest } from './http/self-test.ts';
import { createApiServer, listen, stop } from './http/server.ts';
import {
  createMetrics,
  metricsHandler,
  watchCoverage,
  watchRedis,
  watchTopology,
} from './metrics.ts';
import { MIGRATIONS } from './migrations.ts';
import * as resources from './resources.ts';
import { type Shard, createShardedApp } from './shards/app.ts';
import { checkPlacements, homeOf, resourcesOn } from './shards/placement.ts';
import { announcedShards } from './shards/routing-row.ts';

const FAILURE = 1;
/** The interval for checking whether the schema migrations have been applied. */
const POLL_MS = 200;
/**
 * The maximum wait at startup for the schema migrations. The API processes that are already running
 * serve requests meanwhile.
 */
const MIGRATIONS_MS = 30_000;
/** The maximum size of each MySQL connection pool. */
const POOL_SIZE = 40;
/** The TTL of responses in Redis. */
const CACHE_TTL_S = 3600;

const config = orExit(readServiceConfig);
const log = createLog(config.name, config.logLevel);
for (const event of ['uncaughtException', 'unhandledRejection'] as const) {
  process.on(event, (error) => {
    log.fatal({ err: error }, 'Uncaught error; exiting');
    process.exit(FAILURE);
  });
}

const all = Object.values(resources);
const clusters = orExit(readShards);
orExit((env) => checkPlacements(all, clusters.length, env));
const metrics = createMetrics(clusters.length);
const clock = systemClock;
const store = createStore(config, log);
watchRedis(metrics.registry, () => store.isUsable());

function open(cluster: ClientOptions, shard: number): Shard {
  const db = connect({
    ...cluster,
    poolSize: POOL_SIZE,
    shareConnections: true,
    log,
    events: metrics.eventsOf(shard),
  });
  const { topology, reader } = db;
  const replicas = acknowledgments(cluster.members.length);
  const tables = resourcesOn(shard, all).map(({ followed }) => followed);
  const feed = new Feed({ tables, topology, acknowledgments: replicas, clock, log });
  return { db, feed, reader, store, ttlS: CACHE_TTL_S, clock, metrics: metrics.cache };
}

const shards = clusters.map(open) as [Shard, ...Shard[]];
const [{ db }] = shards;
watchTopology(
  metrics.registry,
  shards.map((shard) => shard.db.topology),
);
watchCoverage(
  metrics.registry,
  shards.map(({ feed }, shard) => ({
    tables: resourcesOn(shard, all).map(({ name }) => name),
    feed,
  })),
);

/**
 * Exits if this process is configured for one shard, but the database records that there are
 * several. API writes wait until this check has passed, because no later step would detect the
 * misconfiguration.
 */
async function requireOneShard(): Promise<void> {
  const announced = await announcedShards(db);
  if (announced === 1) return;
  log.fatal(`The data has ${announced} shards. Set MYSQL_SHARDS, and the addresses of each`);
  process.exit(WRONG_SETTINGS);
}

let check: Promise<unknown> | undefined;
if (shards.length === 1) check = requireOneShard().then(() => (check = undefined));

const stopping = new AbortController();
const dependencies = {
  resources: all,
  db,
  cache: new Pages(shards[0]),
  memorySize: config.cacheMemoryMb * 1e6,
  secret: config.cookieSecret,
  stopping: stopping.signal,
  log,
  metrics,
  readDeadlineMs: config.readDeadlineMs,
  access: createAccess(config, log),
  startupCheck: () => check,
};
const isSharded = shards.length > 1 || all.some(({ resource }) => homeOf(resource) > 0);
const app = isSharded ? createShardedApp(dependencies, shards) : createApp(dependencies);
const api = createApiServer(
  withSelfTest(app, {
    shards: shards.map((shard, index) => ({
      db: shard.db,
      queries: resourcesOn(index, all).map((resource) => startupQuery(resource)),
    })),
    isCacheUsable: () => store.isUsable(),
    password: config.servicePassword,
  }),
);
const scraped = createServer(metricsHandler(metrics.registry));
for (const signal of ['SIGTERM', 'SIGINT'] as const) {
  process.on(signal, () => {
    if (stopping.signal.aborted) return;
    stopping.abort(new Error('The service is shutting down'));
    log.info({ signal }, 'The service is shutting down');
    void stop(api).then(() => process.exit(0));
  });
}

// Wait for the separate migrate.ts process to apply the schema migrations, because reads would fail
// on the old schema. If there is no primary, start serving immediately, since the replicas may
// still be readable.
const isOld = async (): Promise<boolean> => (await db.isMigrated(MIGRATIONS)) === false;
while (performance.now() < MIGRATIONS_MS && (await isOld())) {
  log.debug('Waiting for the migrations');
  await clock.sleep(POLL_MS);
}
try {
  await listen(api, config.host, config.port);
  await listen(scraped, config.host, config.metricsPort);
} catch (error) {
  log.fatal({ err: error }, 'The service could not start');
  process.exit(FAILURE);
}
log.info({ port: config.port, metricsPort: config.metricsPort }, 'The service is listening');

// Start each shard's change feed once the shard's schema migrations are applied. Until then, writes
// wait and responses may be stale.
for (const shard of shards) void followWhenMigrated(shard);

async function followWhenMigrated(shard: Shard): Promise<never> {
  while ((await shard.db.isMigrated(MIGRATIONS)) !== true) await clock.sleep(POLL_MS);
  return shard.feed.follow();
}
