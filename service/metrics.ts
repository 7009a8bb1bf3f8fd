import type { RequestListener } from 'node:http';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { ClientOptions, Topology } from '../common/mysql-client/index.ts';
import type { Feed } from './cache/feed.ts';
import { collectRuntimeMetrics } from './runtime-metrics.ts';

/** Counters for cache hits and fills. */
export interface CacheMetrics {
  readonly hit: (where: 'memory' | 'store') => void;
  readonly filled: (source: string) => void;
}

/** The metric labels of a completed request. */
export interface CompletedRequest {
  readonly method: string;
  readonly route: string;
  readonly status: number;
}

/** The callbacks through which the service records metrics. */
export interface ServiceMetrics {
  readonly registry: Registry;
  /** Returns the event callbacks for a shard's MySQL client. */
  readonly eventsOf: (shard: number) => NonNullable<ClientOptions['events']>;
  readonly cache: CacheMetrics;
  readonly answered: (seconds: number, request: CompletedRequest) => void;
}

const SECONDS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** The `shard` label, which exists only when there are several shards. */
const shardLabel = (
  shards: number,
): { readonly names: readonly string[]; readonly of: (shard: number) => Record<string, number> } =>
  shards === 1 ? { names: [], of: () => ({}) } : { names: ['shard'], of: (shard) => ({ shard }) };

function clientEvents(registry: Registry, shards: number): ServiceMetrics['eventsOf'] {
  const label = shardLabel(shards);
  const common = { labelNames: label.names, registers: [registry] };
  const held = new Histogram({
    ...common,
    name: 'holdfast_write_held_seconds',
    help: 'Duration in seconds of writes that waited for a primary or were retried',
    buckets: SECONDS,
  });
  const together = new Histogram({
    ...common,
    name: 'holdfast_writes_per_transaction',
    help: 'Number of writes batched into one transaction',
    buckets: [1, 2, 4, 8, 16, 32, 64],
  });
  const retries = new Counter({
    ...common,
    name: 'holdfast_write_retries_total',
    help: 'Write retries, by reason',
    labelNames: ['reason', ...label.names],
  });
  const failovers = new Counter({
    ...common,
    name: 'holdfast_failovers_seen_total',
    help: 'Primary changes (failovers and switchovers) that this process observed',
  });
  return (shard) => {
    const labels = label.of(shard);
    // Initialize each series to 0, or Prometheus's increase() would miss the first increment.
    failovers.inc(labels, 0);
    held.zero(labels);
    together.zero(labels);
    return {
      retried: (reason) => retries.inc({ reason, ...labels }),
      held: (seconds) => held.observe(labels, seconds),
      sent: (writes) => together.observe(labels, writes),
      failover: () => failovers.inc(labels),
    };
  };
}

/** All metrics of one process. */
export function createMetrics(shards = 1): ServiceMetrics {
  const registry = new Registry();
  const registers = [registry];
  const counter = <L extends string>(name: string, help: string, ...labelNames: L[]): Counter<L> =>
    new Counter({ name, help, labelNames, registers });
  const requests = new Histogram({
    name: 'holdfast_http_request_seconds',
    help: 'HTTP request duration in seconds',
    buckets: SECONDS,
    labelNames: ['method', 'route', 'status'],
    registers,
  });
  const eventsOf = clientEvents(registry, shards);
  const hits = counter(
    'holdfast_cache_hits_total',
    'Response cache hits, by cache tier (memory or store)',
    'where',
  );
  const fills = counter(
    'holdfast_cache_fills_total',
    'Cache misses filled from MySQL, by source (primary or replica)',
    'source',
  );
  return {
    registry,
    eventsOf,
    cache: { hit: (where) => hits.inc({ where }), filled: (source) => fills.inc({ source }) },
    answered: (seconds, labels) => requests.observe({ ...labels }, seconds),
  };
}

/** Registers a gauge for whether reads currently use Redis. */
export const watchRedis = (registry: Registry, isUsable: () => boolean): Gauge =>
  new Gauge({
    name: 'holdfast_cache_redis_usable',
    help: '1 while Redis is connected and responds in time, 0 while reads bypass it',
    registers: [registry],
    collect() {
      this.set(Number(isUsable()));
    },
  });

/** Registers gauges for each shard's primary epoch and number of readable replicas. */
export function watchTopology(registry: Registry, shards: readonly Topology[]): void {
  const label = shardLabel(shards.length);
  const gauge = (name: string, help: string, read: (topology: Topology) => number): Gauge =>
    new Gauge({
      name,
      help,
      labelNames: label.names,
      registers: [registry],
      async collect() {
        await Promise.all(shards.map(async (topology) => topology.refresh()));
        for (const [shard, topology] of shards.entries()) this.set(label.of(shard), read(topology));
      },
    });
  gauge(
    'holdfast_primary_epoch',
    'Epoch of the primary that this process writes to; 0 if no primary is reachable',
    (topology) => topology.primary()?.epoch ?? 0,
  );
  gauge(
    'holdfast_readable_replicas',
    'Number of replicas that replicate from the primary and can serve reads',
    (topology) => topology.replicas().length,
  );
}

/** Registers a gauge that shows, for each shard, which tables currently bypass the cache. */
export function watchCoverage(
  registry: Registry,
  shards: readonly { readonly tables: readonly string[]; readonly feed: Pick<Feed, 'covers'> }[],
): Gauge {
  const label = shardLabel(shards.length);
  return new Gauge({
    name: 'holdfast_cache_table_bypassed',
    labelNames: ['table', ...label.names],
    registers: [registry],
    help: '1 while a table is not cached because the change feed may miss its changes',
    collect() {
      for (const [shard, { tables, feed }] of shards.entries())
        for (const table of tables)
          this.set({ table, ...label.of(shard) }, feed.covers(table) ? 0 : 1);
    },
  });
}

/** Serves `GET /metrics`. The first request starts the sampling of the event loop. */
export function metricsHandler(registry: Registry): RequestListener {
  let sampled: Promise<void> | undefined;
  return (request, response) => {
    if (request.url?.split('?')[0] !== '/metrics') {
      response.writeHead(404).end();
      return;
    }
    sampled ??= collectRuntimeMetrics(registry);
    sampled
      .then(() => registry.metrics())
      .then(
        (text) => response.writeHead(200, { 'content-type': registry.contentType }).end(text),
        () => response.writeHead(500).end(),
      );
  };
}
