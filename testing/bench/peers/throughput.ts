import { cpuMsOf } from '../../../common/system/processes.ts';
import { median } from '../../../common/values/median.ts';
import { replicated } from '../large/fill.ts';
import { resetTable, runWorkload, type SysbenchResult, type Workload } from '../load/sysbench.ts';
import { type RatioGoal, type Row, rowOf } from '../results.ts';
import { type BenchContext, inRounds } from '../rounds.ts';
import { logIn } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import { type Cluster, directTo, type Endpoint, type Topology } from './cluster.ts';

/** A system to benchmark: a MySQL cluster, and the proxy or server that clients connect to. */
export interface Peer {
  readonly what: string;
  readonly cluster: Cluster;
  /** Selects the endpoint to connect to. Defaults to the cluster's own endpoint. */
  readonly via?: (topology: Topology) => Endpoint;
  /** The proxy runs on Node.js, and needs a longer warm-up until V8 has compiled it. */
  readonly hasJit?: boolean;
}

/** The same cluster, with clients that connect directly to its primary. */
export const withoutProxy = ({ what, cluster }: Peer): Peer => ({
  what: `${what}, direct`,
  cluster,
  via: directTo,
});

interface Run extends SysbenchResult {
  /** The time from the end of the load until all replicas had applied its writes. */
  readonly catchUpMs: number;
  /** CPU time per operation in microseconds, including the replicas' catch-up. */
  readonly cpuUs: number;
  readonly proxyCpuUs: number;
}

/** The benchmark runs of each system under test, keyed by the system's name. */
export type Runs = ReadonlyMap<string, readonly Run[]>;

/** Runs a workload on each peer in turn, starting from the same table. */
export async function measure(
  context: BenchContext,
  peers: readonly Peer[],
  workload: Workload,
): Promise<Runs> {
  const { testBed, seconds, say } = context;
  const clusters = new Set(peers.map(({ cluster }) => cluster));
  for (const { healthy, password } of clusters) {
    const login = { port: (await healthy()).primary.port, password };
    await logIn(login);
    await resetTable(testBed, login);
  }
  const runAlone = async (peer: Peer, duration: number): Promise<Run> => {
    for (const other of clusters) if (other !== peer.cluster) await other.suspend?.();
    return await runOnce(testBed, peer, workload, duration);
  };
  for (const peer of peers) {
    say(`${peer.what}: warming up`);
    await runAlone(peer, peer.hasJit === true ? Math.min(2 * seconds, 8) : 1);
  }
  const runs = await inRounds(peers, context, (peer) => runAlone(peer, seconds));
  return new Map(peers.map(({ what }, index) => [what, runs[index] ?? []]));
}

/** @returns a function that reads the processes' CPU time since this call, in microseconds */
function cpuMeter(pids: readonly number[]): () => number {
  const read = (): number => pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0) * 1000;
  const before = read();
  return () => read() - before;
}

/**
 * Runs the workload once. Then waits for the replicas to catch up, so that their backlog cannot
 * slow the next system's run.
 */
async function runOnce(
  testBed: TestBed,
  { cluster: { healthy, password }, via }: Peer,
  workload: Workload,
  seconds: number,
): Promise<Run> {
  const topology = await healthy();
  const { port, pids } = via?.(topology) ?? topology.endpoint;
  using sessions = new DisposableStack();
  const primary = sessions.use(await topology.primary.root());
  const replicas = [];
  for (const { root } of topology.replicas) replicas.push(sessions.use(await root()));

  const cpu = cpuMeter([...topology.pids, ...pids]);
  const proxyCpu = cpuMeter(pids);
  const result = await runWorkload(testBed, { port, password }, workload, seconds);
  const endedAt = performance.now();
  await replicated(primary, replicas);
  return {
    ...result,
    catchUpMs: performance.now() - endedAt,
    cpuUs: cpu() / result.operations,
    proxyCpuUs: proxyCpu() / result.operations,
  };
}

const valuesOf = (runs: Runs, what: string, of: (run: Run) => number): readonly number[] =>
  (runs.get(what) ?? []).map(of);

/** Counts the replicas' catch-up as part of a run, so that a peer gains nothing from replication lag. */
const rate = ({ operations, perSecond, catchUpMs }: Run): number =>
  operations / (operations / perSecond + catchUpMs / 1000);

/**
 * A replica catch-up time below this is not reported, because the query that checks for catch-up
 * can itself take this long.
 */
const BACKLOG_MS = 50;

/**
 * Builds the result row for a peer's throughput and CPU cost, with peer `beside` as the baseline.
 */
export function throughputRow(runs: Runs, what: string, beside?: string, target?: RatioGoal): Row {
  const medianOf = (key: keyof Run): number => median(valuesOf(runs, what, (run) => run[key]));
  const limit =
    beside === undefined
      ? undefined
      : { what: beside, values: valuesOf(runs, beside, rate), ...(target && { target }) };
  return {
    ...rowOf(what, 'transactions/s', valuesOf(runs, what, rate), limit),
    ...(medianOf('cpuUs') > 0 && { cpuUs: medianOf('cpuUs') }),
    ...(medianOf('proxyCpuUs') > 0 && { proxyCpuUs: medianOf('proxyCpuUs') }),
    ...(medianOf('catchUpMs') > BACKLOG_MS && { catchUpMs: medianOf('catchUpMs') }),
  };
}
