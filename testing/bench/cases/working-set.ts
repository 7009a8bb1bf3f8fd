import { setTimeout as sleep } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { until } from '../../../common/async/wait.ts';
import { DEFAULTS } from '../../../common/config/settings.ts';
import { cpuMsOf } from '../../../common/system/processes.ts';
import { fillConcurrently } from '../large/concurrent-fill.ts';
import { SteadyReads } from '../load/steady-reads.ts';
import type { PeerMember } from '../peers/cluster.ts';
import { holdfast, type Holdfast } from '../peers/holdfast.ts';
import { rowOf, type Row } from '../results.ts';
import { inRounds, type BenchContext, type Case } from '../rounds.ts';
import { connectApplication } from '../servers/application.ts';

const TABLES = ['hot', 'next', 'cold'] as const;
/** Four rows fill a page. Each table then takes 70% of a buffer pool that holds half of the data. */
const ROWS_PER_GIGABYTE = 90_000;
const SLOW_MS = 100;
const AFTER_MS = 30_000;
/** A machine's speed drifts by more than warming costs, so many short pairs replace each long one. */
const CPU_PAIRS = 10;
const CPU_MS = 3000;
/** A change of the percentage takes effect in the next round of warming. */
const SETTLE_MS = 1200;

async function createTables(context: BenchContext, cluster: Holdfast, rows: number): Promise<void> {
  const { port } = (await cluster.healthy()).primary;
  using session = await connectApplication({ port, password: cluster.password });
  for (const table of TABLES) {
    await session.query(`CREATE TABLE ${table} (id INT PRIMARY KEY, n INT, a VARBINARY(3700))`);
    await fillConcurrently(context, cluster, { table, rows, values: "id, REPEAT('x', 3600)" });
  }
}

async function cachedPages({ root }: PeerMember, table: string): Promise<number> {
  using session = await root();
  const [[row]] = await session.query<RowDataPacket[]>(
    `SELECT SUM(n_cached_pages) AS pages FROM information_schema.innodb_cached_indexes
    JOIN information_schema.innodb_tablespaces_brief ON space = space_id WHERE name LIKE ?`,
    [`%/${table}`],
  );
  return Number(row?.['pages']);
}

/** Moves the reads to another table, and returns the seconds until all members have cached 90% of it. */
async function follow(
  { signal }: BenchContext,
  cluster: Holdfast,
  reads: SteadyReads,
  rows: number,
): Promise<number> {
  const { primary, replicas } = await cluster.healthy();
  const beganAt = performance.now();
  reads.table = 'next';
  const wait = { what: 'Caching the other table', timeoutMs: 1_800_000, everyMs: 1000, signal };
  for (const member of [primary, ...replicas])
    await until(wait, async () => (await cachedPages(member, 'next')) > (0.9 * rows) / 4 || null);
  return (performance.now() - beganAt) / 1000;
}

/** Compares the CPU time of the primary and the gateways with and without warming. */
async function cost(context: BenchContext, cluster: Holdfast, reads: SteadyReads): Promise<Row> {
  const { primary, endpoint } = await cluster.healthy();
  const cpuMs = (): number =>
    [primary.pid, ...endpoint.pids].reduce((sum, pid) => sum + cpuMsOf(pid), 0);
  const setPercent = (percent: number): Promise<unknown> =>
    cluster.reload(`gateway.warmingPercent=${percent}`);
  const subjects = [
    { what: 'with warming', percent: DEFAULTS.gateway.warmingPercent },
    { what: 'without warming', percent: 0 },
  ];
  const rounds = { ...context, pairs: CPU_PAIRS * context.pairs };
  const [on = [], off = []] = await inRounds(subjects, rounds, async ({ percent }) => {
    await setPercent(percent);
    await sleep(SETTLE_MS, undefined, { signal: context.signal });
    const [before, completed] = [cpuMs(), reads.completed];
    await sleep(CPU_MS, undefined, { signal: context.signal });
    return (1000 * (cpuMs() - before)) / (reads.completed - completed);
  });
  await setPercent(DEFAULTS.gateway.warmingPercent);
  const beside = { what: 'without warming', values: off, target: ['≤', 1.05] } as const;
  return rowOf('CPU time of the primary and the gateways per query', 'µs', on, beside);
}

async function measure(context: BenchContext): Promise<readonly Row[]> {
  const { testBed, gigabytes, seconds, signal, say } = context;
  testBed.bufferPoolMiB = Math.ceil(gigabytes * 512);
  const cluster = await holdfast(testBed);
  const rows = Math.ceil(gigabytes * ROWS_PER_GIGABYTE);
  await createTables(context, cluster, rows);
  testBed.slowDisk?.slowReads();
  const { port } = (await cluster.healthy()).endpoint;
  await using reads = new SteadyReads({ port, password: cluster.password }, 'hot', rows);
  const faults = {
    'a switchover': cluster.switchover,
    'kill -9 of the primary': async () => process.kill((await cluster.healthy()).primary.pid, 9),
    'a rolling restart': () => cluster.reload('mysql.slowQueryMs=60000'),
  };
  const results: Row[] = [];
  for (const [name, fault] of Object.entries(faults)) {
    say(`reading for ${seconds} s before ${name}`);
    await sleep(seconds * 1000, undefined, { signal });
    const medians = await reads.during(() => fault().then(() => sleep(AFTER_MS, 0, { signal })));
    say(`median of each second, in ms: ${medians.map((ms) => Math.round(ms)).join(' ')}`);
    const slow = medians.filter((ms) => ms > SLOW_MS).length;
    results.push(
      { ...rowOf(`seconds with a median over 100 ms: ${name}`, 's', [slow]), failed: reads.failed },
      rowOf(`worst second's median latency: ${name}`, 'ms', [Math.max(...medians)]),
    );
  }
  results.push(await cost(context, cluster, reads));
  say('reading another table');
  const followed = await follow(context, cluster, reads, rows);
  return [
    ...results,
    rowOf('until the replicas have cached 90% of another table', 's', [followed]),
  ];
}

export const workingSet: Case = {
  name: 'working-set',
  says: 'random reads of 1 GB (--gigabytes) on a slow disk, through a switchover, a kill and a rolling restart',
  notInProduction: 'it sets its own disk latency',
  hasSlowReads: true,
  run: measure,
};
