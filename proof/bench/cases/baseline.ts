import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../../common/terminal/command.ts';
import { DRILL_LOAD } from '../../load/load.ts';
import type { Figures } from '../../load/requests.ts';
import { type TrafficRequest, get } from '../load/traffic.ts';
import { holdfast } from '../peers/holdfast.ts';
import { appliedRow, measure, throughputRow } from '../peers/throughput.ts';
import { rowOf } from '../results.ts';
import { alternate, type BenchContext, type Case, http, loadRow } from '../rounds.ts';
import { PAGE, stack } from '../servers/stack.ts';
import { killPrimary } from './failover.ts';
import { POST } from './writes.ts';

/**
 * Sends the same requests to this checkout's stack and the baseline checkout's stack, bypassing the
 * nginx cache.
 */
async function compare(
  context: BenchContext & { readonly clients?: number },
  baseline: string,
  request: TrafficRequest,
) {
  const own = await stack(context.testBed);
  const other = await stack(context.testBed, baseline);
  const [measured, results] = await alternate(
    [
      http(context, request.method, own.uncachedUrl, [request]),
      http(context, 'baseline', other.uncachedUrl, [request]),
    ],
    context,
  );
  const beside = { what: 'baseline', results, target: ['≥', 1] } as const;
  return [loadRow(request.method, measured, beside), loadRow('baseline', results)];
}

const post = (baseline: string, clients: number): Case => ({
  name: `post-${clients}`,
  says: `POST by ${clients === 1 ? '1 client' : `${clients} clients`}, compared with the baseline checkout`,
  run: (context) => compare({ ...context, clients }, baseline, POST),
});

const page = (baseline: string): Case => ({
  name: 'page-redis',
  says: 'GET from the service cache through nginx, compared with the baseline checkout',
  run: (context) => compare(context, baseline, get(PAGE)),
});

const inserts = (baseline: string): Case => ({
  name: 'insert-32',
  notInProduction: 'it freezes the gateways of the idle cluster',
  suite: 'peers',
  says: 'sysbench oltp_insert, 32 clients through the gateway, compared with the baseline checkout',
  run: async (context) => {
    const { testBed } = context;
    const peers = [
      { what: 'inserts', cluster: await holdfast(testBed), hasJit: true },
      { what: 'baseline', cluster: await holdfast(testBed, 'synced', baseline), hasJit: true },
    ];
    const runs = await measure(context, peers, { script: ['oltp_insert'], clients: 32 });
    // The goal of 1.5 times the baseline's throughput assumes that the baseline checkout is release
    // 0.3.0.
    const target = ['≥', 1.5] as const;
    return [
      throughputRow(runs, 'inserts', 'baseline', target),
      appliedRow(runs, 'inserts', 'baseline', target),
      throughputRow(runs, 'baseline'),
    ];
  },
});

const primaryKill = (baseline: string): Case => ({
  name: 'mysql-primary-kill',
  says: 'write gap in the mysql-primary-kill drill, compared with the baseline checkout',
  run: async (context) => {
    const { testBed, pairs, say } = context;
    // Start both stacks first, so that every run shares the machine with one idle stack.
    await stack(testBed);
    await stack(testBed, baseline);
    const [own, other]: [Figures[], Figures[]] = [[], []];
    const sides = [
      ['this checkout', own, undefined],
      ['baseline', other, baseline],
    ] as const;
    for (let pair = 1; pair <= pairs; pair += 1) {
      for (const [what, results, checkout] of pair % 2 === 1 ? sides : sides.toReversed()) {
        say(`${what}: run ${pair} of ${pairs}`);
        results.push(await killPrimary(context, DRILL_LOAD, checkout));
      }
    }
    const gaps = (runs: readonly Figures[]): readonly number[] =>
      runs.map(({ longestWriteGapMs }) => longestWriteGapMs);
    const failed = (runs: readonly Figures[]): number =>
      runs.reduce((sum, run) => sum + run.failed, 0);
    const beside = { what: 'baseline', values: gaps(other) };
    return [
      { ...rowOf('longest write gap', 'ms', gaps(own), beside), failed: failed(own) },
      { ...rowOf('baseline', 'ms', gaps(other)), failed: failed(other) },
    ];
  },
});

/**
 * Returns the cases that compare this checkout with a baseline checkout, in alternating runs.
 * @throws UsageError if the directory is not a checkout with its dependencies installed
 */
export function besideBaseline(baseline: string): readonly Case[] {
  for (const needed of ['cli/main.ts', 'node_modules']) {
    if (existsSync(join(baseline, needed))) continue;
    throw new UsageError(
      `--baseline ${baseline} has no ${needed}: specify a checkout of holdfast, ` +
        'and run npm ci there.',
    );
  }
  return [
    ...[1, 16, 256].map((clients) => post(baseline, clients)),
    page(baseline),
    primaryKill(baseline),
    inserts(baseline),
  ];
}
