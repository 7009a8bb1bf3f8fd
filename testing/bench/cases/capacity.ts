import { randomInt } from 'node:crypto';
import { API_PATH, DATABASE, LOOPBACK, TABLES } from '../../../common/names.ts';
import { percentile } from '../../../common/values/median.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { portsFrom } from '../../../platform/local/stack/layout.ts';
import { Cursors } from '../../../service/resource/parameters.ts';
import { costRows, type Workload } from '../capacity/costs.ts';
import { Meter, valueOf } from '../capacity/meter.ts';
import { startUncachedNginx } from '../capacity/uncached-nginx.ts';
import { wrk, type HttpRequest } from '../load/wrk.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { ROWS, sharedStack } from '../servers/stack.ts';

const PROPERTY = {
  address: '12 Station Street, Ironbark',
  suburb_name: 'Ironbark',
  property_type: 'house',
  bedrooms: 3,
  bathrooms: 2,
  carparks: 1,
  land_size: 600,
  price: 750_000.5,
  sold_time: '2016-05-07T10:00:00+10:00',
  link: 'https://example.com/property/bench',
};

/** Its row sorts after all pages that the benchmark reads, so those pages do not change. */
const POST: HttpRequest = { method: 'POST', path: API_PATH, body: JSON.stringify(PROPERTY) };

const get = (path: string): HttpRequest => ({ method: 'GET', path });

const ALL_TIERS = [
  ...['nginx', 'web', 'redis', 'primary', 'replica'].map((tier) => `${tier} CPU`),
  'primary fsyncs',
  'replica fsyncs',
];

/**
 * Distinct requests to generate per second of a run. This is enough to avoid repeats at up to about
 * 1,500 requests per second per wrk thread.
 */
const DISTINCT_PER_SECOND = 12_000;

const CHANGED_AT_ONCE = 3000;

interface Load {
  readonly url: string;
  readonly clients: number;
  /** Generates the requests. Called once per run. */
  readonly requests: (seconds: number) => readonly HttpRequest[];
}

const workload = (
  { testBed, signal }: BenchContext,
  what: string,
  { url, clients, requests }: Load,
): Workload => ({
  what,
  totals: ALL_TIERS,
  run: (seconds) => wrk(testBed, { url, clients, seconds, requests: requests(seconds) }, signal),
});

const posts = (context: BenchContext, url: string, clients: number): Workload =>
  workload(context, `POST by ${clients}`, { url, clients, requests: () => [POST] });

/**
 * Returns a `sold_time` within the range of the seeded rows, and earlier than that of POSTed rows.
 */
const randomTime = (): string =>
  new Date(1000 * randomInt(Date.UTC(2007, 0) / 1000, Date.UTC(2016, 0) / 1000)).toISOString();

/** Returns a PUT request with new values for every seeded row. */
const updates = (): readonly HttpRequest[] =>
  Array.from({ length: ROWS }, (_, index) => ({
    method: 'PUT',
    path: `${API_PATH}/${index + 1}`,
    body: JSON.stringify({ ...PROPERTY, sold_time: randomTime() }),
  }));

/** Pages of ten rows after random cursors, so that every cache misses. */
function uncachedPages(context: BenchContext, running: Stack): Workload {
  const cursors = new Cursors(running.password('cookie'));
  const page = (): HttpRequest => {
    const after = cursors.write({ sortedBy: randomTime().slice(0, 19).replace('T', ' '), id: 1 });
    return get(`${API_PATH}?after=${after}&limit=10`);
  };
  return workload(context, 'uncached page', {
    url: running.urls[0] ?? '',
    clients: 64,
    requests: (seconds) => Array.from({ length: seconds * DISTINCT_PER_SECOND }, page),
  });
}

/**
 * Measures how much CPU the API process web-1 spends on reading the change feed (the log of changed
 * rows). The benchmark updates rows directly in MySQL, so that web-1 has almost no other work. The
 * results count each changed row as one request.
 */
const feedEntries = ({ signal }: BenchContext, running: Stack): Workload => ({
  what: 'change feed entry',
  totals: ['web-1 CPU'],
  run: async (seconds) => {
    using sql = await running.root(await primaryOf(running, signal));
    const row = `http://${LOOPBACK}:${portsFrom(running.basePort).web(1)}${API_PATH}/${ROWS}`;
    const endsAt = performance.now() + seconds * 1000;
    const latencies: number[] = [];
    while (performance.now() < endsAt) {
      const startedAt = performance.now();
      // Send a read, because a web process without readers rarely polls the change feed.
      await (await fetch(row, { signal })).arrayBuffer();
      await sql.query(
        `UPDATE ${DATABASE}.${TABLES.property} SET price = RAND() * 1e6 ORDER BY id LIMIT ${CHANGED_AT_ONCE}`,
      );
      latencies.push(performance.now() - startedAt);
    }
    const requests = latencies.length * CHANGED_AT_ONCE;
    return { requests, perSecond: requests / seconds, p99Ms: percentile(latencies, 99), failed: 0 };
  },
});

/** Measures the disk space per property row and per idempotency key, including indexes. */
async function sizeRows(running: Stack, signal: AbortSignal): Promise<readonly Row[]> {
  using sql = await running.root(await primaryOf(running, signal));
  const rows: Row[] = [];
  await sql.query('SET information_schema_stats_expiry = 0');
  for (const table of [TABLES.property, 'idempotency_key']) {
    await sql.query(`ANALYZE TABLE ${DATABASE}.${table}`);
    const bytes = await valueOf(
      sql,
      `SELECT (data_length + index_length) / (SELECT COUNT(*) FROM ${DATABASE}.${table}) AS value
      FROM information_schema.tables WHERE table_schema = '${DATABASE}' AND table_name = '${table}'`,
    );
    rows.push(rowOf(`a row of ${table}`, 'bytes', [Number(bytes)]));
  }
  return rows;
}

export const capacity: Case = {
  name: 'capacity',
  says: 'CPU time and fsyncs of each tier per write and per read',
  run: async (context) => {
    const running = await sharedStack(context.testBed);
    const url = running.urls[0] ?? '';
    const uncachedUrl = await startUncachedNginx(context.testBed, running);
    const firstPage = { clients: 64, requests: () => [get(`${API_PATH}?start=0&limit=10`)] };
    const workloads = [
      ...[1, 16, 256].map((clients) => posts(context, url, clients)),
      feedEntries(context, running),
      workload(context, 'PUT by 64', { url, clients: 64, requests: updates }),
      workload(context, 'page in the nginx cache', { ...firstPage, url }),
      workload(context, 'page in the service cache', { ...firstPage, url: uncachedUrl }),
      uncachedPages(context, running),
    ];
    using meter = await Meter.open(running);
    const costs = await costRows(meter, workloads, context);
    return [...costs, ...(await sizeRows(running, context.signal))];
  },
};
