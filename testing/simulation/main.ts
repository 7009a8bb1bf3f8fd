/*
 * `npm run simulate` runs the real operator code against a deterministic model of a cluster,
 * injects a schedule of faults, and checks the safety invariants (`checks.ts`) at every step.
 *
 * - `mysql/` models the members, and `environment/` models time, the network, clients and faults.
 * - `scenarios/` has scripted schedules, and `seeds.ts` generates random ones.
 * - `run.ts` runs one schedule, `pool.ts` runs many in parallel, and `report.ts` shrinks failures.
 * - `mutants/` removes the operator's safety rules one by one, to test the simulation itself.
 */

import { bar } from '../../common/terminal/reports.ts';
import { runAll, type Report } from './pool.ts';
import { reportOf, shrink } from './report.ts';
import { outside } from './run.ts';
import type { Schedule } from './schedule.ts';
import { seededSchedule, seededSchedules } from './seeds.ts';

const BAR = 30;
/** The number of schedules between updates of the progress bar. */
const SHOWN_EVERY = 50;

interface SimulateOptions {
  /** The number of random fault schedules to simulate. Each is generated from its own seed. */
  readonly seeds: number;
  /** The random seed of the first fault schedule. Each further schedule uses the next integer. */
  readonly seed: number;
  /** The number of worker threads. Defaults to one per CPU core. */
  readonly workers?: number;
  /** Prints the event history of `seed`, whether or not it violates an invariant. */
  readonly show?: boolean;
}

/** Runs `npm run simulate`, and returns its exit code. */
export async function simulate({
  seeds,
  seed,
  workers,
  show = false,
}: SimulateOptions): Promise<number> {
  if (show) {
    await printHistory(() => seededSchedule(seed));
    return 0;
  }
  const from = performance.now();
  const progress = ({ done, simulatedMs, violations }: Report): string =>
    `${bar(done / seeds, BAR)} ${done} of ${seeds} schedules, ` +
    `${Math.round(done / ((performance.now() - from) / 1000))} per second, ` +
    `${(simulatedMs / 3_600_000).toFixed(1)} simulated hours, ` +
    (violations.length === 0 ? 'no violation' : `${violations.length} violations`);
  const isTerminal = process.stdout.isTTY;
  const report = await runAll(seededSchedules(seed, seeds), {
    workers,
    stopAtFirst: true,
    progress: (soFar) => {
      if (isTerminal && soFar.done % SHOWN_EVERY === 0)
        process.stdout.write(`\r${progress(soFar)}`);
    },
  });
  process.stdout.write(`${isTerminal ? '\r' : ''}${progress(report)}\n`);
  const [found] = report.violations.toSorted((a, b) => a.seed - b.seed);
  if (found === undefined) return 0;
  process.stdout.write(
    `\nSeed ${found.seed} violates an invariant: ${found.rule}: ` +
      `${found.message}\nThe smallest schedule ` +
      'that reproduces it:\n\n',
  );
  await printHistory(() => shrink(seededSchedule(found.seed), found.rule));
  return 1;
}

/** Simulates a fault schedule, and prints its event log. */
async function printHistory(scheduleOf: () => Schedule): Promise<void> {
  process.stdout.write(`${await outside(() => reportOf(scheduleOf()))}\n`);
}
