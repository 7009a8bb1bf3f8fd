import { until } from '../../../common/async/wait.ts';
import { run } from '../../../common/system/run.ts';
import type { ComparisonView } from '../../../operator/compare/view.ts';
import { requireSpace } from '../large/fill.ts';
import { resetTable, ROWS_PER_GIGABYTE, runWorkload } from '../load/sysbench.ts';
import type { Cluster } from '../peers/cluster.ts';
import { holdfast, type Holdfast } from '../peers/holdfast.ts';
import {
  caughtUp,
  checksumTables,
  stockReplicas,
  TABLE_CHECKSUM,
} from '../peers/table-checksum.ts';
import { rowOf, type Row } from '../results.ts';
import { inRounds, type BenchContext, type Case } from '../rounds.ts';

const TABLES = 8;
const CLIENTS = 16;
const FULL_PAIRS = 3;

const tableOptions = ({ gigabytes }: BenchContext): readonly string[] => [
  `--tables=${TABLES}`,
  `--table-size=${Math.ceil((gigabytes * ROWS_PER_GIGABYTE) / TABLES)}`,
];

const isAfterDdl = ({ unverified }: ComparisonView): boolean => unverified.length > 0;
const isDaily = (view: ComparisonView): boolean => view.pendingTables > 0 && !isAfterDdl(view);

async function fill(context: BenchContext, { healthy, password }: Cluster): Promise<void> {
  const topology = await healthy();
  const login = { port: topology.primary.port, password };
  await resetTable(context.testBed, login, tableOptions(context));
  await caughtUp(topology);
}

/** Measures the throughput during a pending comparison, which stops while the operator is paused. */
async function cost(
  context: BenchContext,
  cluster: Holdfast,
  what: string,
  isPending: (view: ComparisonView) => boolean,
): Promise<Row> {
  const { testBed, seconds } = context;
  const topology = await cluster.healthy();
  const login = { port: topology.endpoint.port, password: cluster.password };
  const workload = { script: ['oltp_read_write', ...tableOptions(context)], clients: CLIENTS };
  const subjects = [
    { what, command: 'resume' },
    { what: 'without it', command: 'pause' },
  ];
  await runWorkload(testBed, login, workload, seconds);
  const [during = [], without = []] = await inRounds(subjects, context, async ({ command }) => {
    await caughtUp(topology);
    await cluster.cli(command);
    const { perSecond } = await runWorkload(testBed, login, workload, seconds);
    if (!isPending(await cluster.comparison()))
      throw new Error(`${what} ended too early. Raise --gigabytes, or lower --pairs.`);
    return perSecond;
  });
  await cluster.cli('resume');
  const beside = { what: 'without it', values: without, target: ['≥', 0.9] } as const;
  return rowOf(`oltp_read_write during ${what}`, 'transactions/s', during, beside);
}

async function duration(context: BenchContext, cluster: Holdfast, stock: Cluster): Promise<Row> {
  const topology = await stock.healthy();
  const subjects = [
    { what: 'holdfast verify', compare: () => cluster.cli('verify') },
    { what: TABLE_CHECKSUM, compare: () => checksumTables(topology, context.signal) },
  ];
  const rounds = { ...context, pairs: Math.min(context.pairs, FULL_PAIRS) };
  const [own = [], other = []] = await inRounds(subjects, rounds, async ({ compare }) => {
    const began = performance.now();
    await compare();
    return (performance.now() - began) / 1000;
  });
  return rowOf('holdfast verify', 's', own, {
    what: TABLE_CHECKSUM,
    values: other,
    target: ['≤', 1],
  });
}

async function measure(context: BenchContext): Promise<readonly Row[]> {
  const { testBed, gigabytes, signal, say } = context;
  await run([TABLE_CHECKSUM, '--version'], { signal });
  requireSpace(2 * gigabytes);
  testBed.bufferPoolMiB = Math.ceil(gigabytes * 512);
  const [cluster, stock] = [await holdfast(testBed), await stockReplicas(testBed)];
  const waitFor = (what: string, isMet: (view: ComparisonView) => boolean): Promise<unknown> => {
    say(`waiting for ${what}`);
    const wait = { what: `Waiting for ${what}`, timeoutMs: 3_600_000, everyMs: 1000, signal };
    return until(wait, async () => isMet(await cluster.comparison()) || null);
  };
  say('filling the tables');
  await cluster.cli('pause');
  await Promise.all([fill(context, cluster), fill(context, stock)]);
  // Creates the tool's own table, and fails early if the tool cannot work here.
  await checksumTables(await stock.healthy(), signal);
  await cluster.cli('resume');
  await waitFor('the comparison after DDL', isAfterDdl);
  const afterDdl = await cost(context, cluster, 'the comparison after DDL', isAfterDdl);
  await waitFor('the daily comparison', isDaily);
  const daily = await cost(context, cluster, 'the daily comparison', isDaily);
  return [await duration(context, cluster, stock), daily, afterDdl];
}

export const verify: Case = {
  name: 'verify',
  says: 'comparing the members in 1 GB (--gigabytes), against pt-table-checksum; and its cost in the background',
  suite: 'comparison',
  notInProduction: 'its stock servers run without those conditions',
  run: measure,
};
