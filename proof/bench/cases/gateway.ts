import { LOOPBACK } from '../../../common/names.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { argvOf, run } from '../../../common/run.ts';
import { findSysbench } from '../../../platform/local/programs/programs.ts';
import type { LoadResult } from '../load/result.ts';
import { rowOf, type Row } from '../results.ts';
import { alternate, type BenchContext, type Case, type Subject } from '../rounds.ts';
import {
  APPLICATION,
  application,
  startHaproxy,
  startLoneGateway,
} from '../servers/application.ts';

const THREADS = 4;
const ROWS = 10_000;

async function sysbench(
  { testBed, signal, say }: BenchContext,
  port: number,
  args: readonly string[],
): Promise<string> {
  const { password } = await application(testBed);
  const program = await findSysbench({
    cacheDir: CACHE_DIR,
    report: ({ text }) => say(text),
    signal,
  });
  const { stdout } = await run(
    argvOf(program, [
      `--mysql-host=${LOOPBACK}`,
      `--mysql-port=${port}`,
      `--mysql-user=${APPLICATION}`,
      `--mysql-password=${password}`,
      `--mysql-db=${APPLICATION}`,
      `--table-size=${ROWS}`,
      ...args,
    ]),
    { signal, env: program.env },
  );
  return stdout;
}

/** sysbench stops at any error but a deadlock or a lock wait timeout, which it retries. */
function resultOf(report: string): LoadResult {
  const perSecond = Number(/transactions: +\d+ +\(([\d.]+) per sec/.exec(report)?.[1]);
  if (Number.isNaN(perSecond)) throw new Error(`sysbench reported no throughput:\n${report}`);
  return { perSecond, p99Ms: Number(/99th percentile: +([\d.]+)/.exec(report)?.[1]), failed: 0 };
}

/** Creates sysbench's table. @returns makes the subject for a port */
async function prepare(
  context: BenchContext,
  workload: string,
): Promise<(what: string, port: number) => Subject> {
  const { gatewayPort } = await application(context.testBed);
  // The gateway's login fills the primary's authentication cache for direct connections.
  await context.testBed.part('sysbench', () =>
    sysbench(context, gatewayPort, ['oltp_read_write', 'prepare']),
  );
  return (what, port) => ({
    what,
    run: async (seconds) => {
      const options = [`--threads=${THREADS}`, `--time=${seconds}`, '--percentile=99'];
      return resultOf(await sysbench(context, port, [workload, ...options, 'run']));
    },
  });
}

async function compare(context: BenchContext, workload: string): Promise<readonly Row[]> {
  const { testBed } = context;
  const { primaryPort, gatewayPort } = await application(testBed);
  const proxyPort = await testBed.part('haproxy', () => startHaproxy(testBed, primaryPort));
  const subject = await prepare(context, workload);
  const results = await alternate(
    [
      subject('direct', primaryPort),
      subject('gateway', gatewayPort),
      subject('HAProxy', proxyPort),
    ],
    context,
  );
  const [direct = [], gateway = [], proxy = []] = results.map((runs) =>
    runs.map(({ perSecond }) => perSecond),
  );
  return [
    rowOf('gateway', 'transactions/s', gateway, {
      what: 'HAProxy',
      values: proxy,
      target: ['≥', 0.8],
    }),
    rowOf('HAProxy', 'transactions/s', proxy, { what: 'direct', values: direct }),
  ];
}

const sysbenchCase = (name: string, workload: string): Case => ({
  name,
  says: `sysbench ${workload} with ${THREADS} threads: the gateway, HAProxy and a direct connection`,
  run: (context) => compare(context, workload),
});

export const gatewaySelect: Case = sysbenchCase('gateway-select', 'oltp_point_select');
export const gatewayReadWrite: Case = sysbenchCase('gateway-read-write', 'oltp_read_write');

export const flowControlCost: Case = {
  name: 'flow-control-cost',
  says: `sysbench oltp_read_write with ${THREADS} threads, with and without flow control`,
  run: async (context) => {
    const subject = await prepare(context, 'oltp_read_write');
    const on = await startLoneGateway(context.testBed, 61);
    const off = await startLoneGateway(context.testBed, 62, { GATEWAY_FLOW_CONTROL_SECONDS: '0' });
    const results = await alternate(
      [subject('with flow control', on.port), subject('without', off.port)],
      context,
    );
    const [limited = [], values = []] = results.map((runs) =>
      runs.map(({ perSecond }) => perSecond),
    );
    return [
      rowOf('with flow control', 'transactions/s', limited, {
        what: 'without',
        values,
        target: ['≥', 0.97],
      }),
    ];
  },
};
