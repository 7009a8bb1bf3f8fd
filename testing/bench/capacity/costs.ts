import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../../../common/values/median.ts';
import type { LoadResult } from '../load/result.ts';
import { rowOf, type Row } from '../results.ts';
import { alternate, loadRow, type BenchContext } from '../rounds.ts';
import type { Meter, Totals } from './meter.ts';

/**
 * How long to keep measuring after a load ends, because InnoDB flushes dirty pages some time after
 * the commit.
 */
const FLUSH_MS = 1000;
/**
 * The wait before idle usage is measured. After this long without requests, the API service has
 * slowed its polling for changed rows to the idle rate.
 */
const REST_MS = 5000;
const IDLE_MS = 3000;

type Load = LoadResult & { readonly requests: number };

/** A load whose cost per request is measured. */
export interface Workload {
  readonly what: string;
  /**
   * The resource counters to report for this workload, such as `primary CPU` or `replica fsyncs`.
   */
  readonly totals: readonly string[];
  readonly run: (seconds: number) => Promise<Load>;
}

/** The CPU time and fsyncs used during a task, and the task's duration in milliseconds. */
interface Usage<T> {
  readonly used: Totals;
  readonly ms: number;
  readonly result: T;
}

async function during<T>(meter: Meter, work: () => Promise<T>): Promise<Usage<T>> {
  const before = await meter.read();
  const startedAt = performance.now();
  const result = await work();
  const after = await meter.read();
  const ms = performance.now() - startedAt;
  const used: Totals = new Map(
    [...after].map(([name, total]) => [name, total - (before.get(name) ?? NaN)]),
  );
  return { used, ms, result };
}

/**
 * Runs the workloads in turn.
 * @returns each tier's usage per request, minus its idle usage
 */
export async function costRows(
  meter: Meter,
  workloads: readonly Workload[],
  context: BenchContext,
): Promise<readonly Row[]> {
  const { signal, pairs } = context;
  const measured = workloads.map((workload) => ({ ...workload, runs: [] as Usage<Load>[] }));
  const subjects = measured.map(({ what, run, runs }) => ({
    what,
    run: async (seconds: number) => {
      const usage = await during(meter, async () => {
        const load = await run(seconds);
        await meter.untilApplied();
        return await sleep(FLUSH_MS, load, { signal });
      });
      runs.push(usage);
      return usage.result;
    },
  }));
  await alternate(subjects, context);

  // Measure idle usage after the loads, because a newly started process uses more resources.
  await sleep(REST_MS, undefined, { signal });
  const idle: Usage<undefined>[] = [];
  for (let round = 0; round < pairs; round += 1)
    idle.push(await during(meter, () => sleep(IDLE_MS, undefined, { signal })));
  const perRequest = (name: string, { used, ms, result }: Usage<Load>): number => {
    const idlePerMs = median(idle.map((one) => (one.used.get(name) ?? NaN) / one.ms));
    return ((used.get(name) ?? NaN) - idlePerMs * ms) / result.requests;
  };

  // Drop each workload's first run, which was the warm-up.
  return measured.flatMap(({ what, totals, runs: [, ...runs] }) => [
    loadRow(
      what,
      runs.map(({ result }) => result),
    ),
    ...totals.map((name) => {
      const [unit, factor] = name.endsWith('CPU')
        ? (['µs', 1] as const)
        : (['per 1,000', 1000] as const);
      return rowOf(
        `${what}, ${name}`,
        unit,
        runs.map((run) => perRequest(name, run) * factor),
      );
    }),
  ]);
}
