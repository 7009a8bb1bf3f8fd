import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../../common/terminal/command.ts';
import { DRILL_LOAD } from '../../../drills/api/load/load.ts';
import type { Figures } from '../../../drills/api/load/requests.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { replicated } from '../large/fill.ts';
import { type TrafficRequest, get } from '../load/traffic.ts';
import { rowOf } from '../results.ts';
import { alternate, type BenchContext, type Case, http, loadRow, type Subject } from '../rounds.ts';
import { PAGE, stack } from '../servers/stack.ts';
import { sqlBesideBaseline } from './baseline-sql.ts';
import { killPrimary } from './failover.ts';
import { onSlowDisk } from './variants.ts';
import { POST } from './writes.ts';

/** Counts the time until the replicas have applied a run's writes as part of that run. */
const includingCatchUp = ({ what, run }: Subject, running: Stack): Subject => ({
  what,
  run: async (seconds, signal) => {
    using sessions = new DisposableStack();
    const members = [];
    for (const name of running.memberNames) members.push(sessions.use(await running.root(name)));
    const result = await run(seconds, signal);
    const endedAt = performance.now();
    for (const source of members) await replicated(source, members);
    const totalSeconds = seconds + (performance.now() - endedAt) / 1000;
    return { ...result, perSecond: (result.perSecond * seconds) / totalSeconds };
  },
});

/**
 * Sends the same requests to this checkout's stack and the baseline checkout's stack, bypassing the
 * nginx cache.
 */
async function compare(
  context: BenchContext & { readonly clients?: number },
  baseline: string,
  request: TrafficRequest,
) {
  const subject = async (what: string, checkout?: string): Promise<Subject> => {
    const { stack: running, uncachedUrl } = await stack(context.testBed, checkout);
    const load = http(context, what, uncachedUrl, [request]);
    return request.method === 'GET' ? load : includingCatchUp(load, running);
  };
  const [measured, results] = await alternate(
    [await subject(request.method), await subject('baseline', baseline)],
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
  const posts = [1, 16, 256].map((clients) => post(baseline, clients));
  return [
    ...posts,
    ...posts.map(onSlowDisk),
    page(baseline),
    primaryKill(baseline),
    ...sqlBesideBaseline(baseline),
  ];
}
