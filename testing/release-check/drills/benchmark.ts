import assert from 'node:assert/strict';
import { median } from '../../../common/values/median.ts';

interface Benchmark {
  readonly runs: number;
  /** How much the fault may add to the baseline's write gap. */
  readonly limitMs: number | undefined;
  /** Without this limit, a regression that stalls all writes would raise the other one. */
  readonly maxBaselineMs: number;
  /** Runs the load without a fault, and returns its longest write gap in milliseconds. */
  readonly baseline: () => Promise<number>;
  /** The same with the fault. */
  readonly fault: () => Promise<number>;
}

/**
 * Alternates a baseline and a fault, and compares the medians of their write gaps. The limit is a
 * difference, not a ratio, because most of a failover is a timeout that no machine shortens.
 * @returns a sentence with the figures
 */
export async function benchmark(plan: Benchmark): Promise<string> {
  const { runs, limitMs, maxBaselineMs } = plan;
  assert.ok(limitMs !== undefined, 'A benchmark requires a drill with longestWriteGapMs.');
  const [baselines, gaps]: [number[], number[]] = [[], []];
  for (let run = 0; run < runs; run += 1) {
    baselines.push(await plan.baseline());
    gaps.push(await plan.fault());
  }
  const [baselineMs, gapMs] = [Math.round(median(baselines)), Math.round(median(gaps))];
  const figures = `The write gap was ${gapMs} ms; the limit is ${limitMs} ms above the baseline of ${baselineMs} ms.`;
  assert.ok(
    baselineMs <= maxBaselineMs,
    `${figures} A baseline above ${maxBaselineMs} ms is invalid. Repeat the row on an idle machine.`,
  );
  assert.ok(gapMs <= baselineMs + limitMs, figures);
  return figures;
}
