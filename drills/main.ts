/*
 * `holdfast drill` and `holdfast chaos` inject faults into a stack under load, and check that it
 * recovers in time without losing or duplicating writes. scenarios.ts lists the local drills,
 * stages.ts provides their stacks, run.ts runs one drill, and verdict.ts checks its results.
 *
 * - faults/, chaos/: the local faults, and random sequences of generated faults
 * - stack/, harness/: temporary stacks, health checks, and simulated disks and clocks
 * - api/, sql/: the HTTP and SQL clients, and the checks of their histories (linearizability.ts)
 * - kubernetes/: the drills for Kubernetes
 * - gateway/, fleet/, sysbench/: drills with SQL clients
 * - production/: the conditions of `--production`
 */
import { join } from 'node:path';
import { Problem } from '../common/errors/problem.ts';
import { makeOutDir } from '../common/system/directories.ts';
import { EXIT, UsageError } from '../common/terminal/command.ts';
import { stampNow } from '../common/terminal/reports.ts';
import { sharedNow } from '../dashboard/server/clock.ts';
import { serveDashboard } from '../dashboard/server/http/server.ts';
import { Recording } from '../dashboard/server/recording.ts';
import { CLUSTER_LOAD, DRILL_LOAD, slowed } from './api/load/load.ts';
import { runChaos, type ChaosResult } from './chaos/chaos.ts';
import { runLocalChaos } from './chaos/local.ts';
import { runSiteChaos } from './chaos/sites/run.ts';
import { summaryOf } from './chaos/summary.ts';
import { chosen, list, say, untilInterrupted } from './command.ts';
import { clusterStages } from './kubernetes/cluster.ts';
import { CLUSTER_KINDS, CLUSTER_SCENARIOS } from './kubernetes/scenarios.ts';
import { clusterIn, type ChaosOptions, type DrillOptions } from './options.ts';
import { checkPrerequisites, CONDITIONS } from './production/conditions.ts';
import { RECEIVED_SCENARIOS } from './received-scenarios.ts';
import { details, isPassed, sumsOf, table, verdictsOf, type Outcome } from './results.ts';
import { newMarker, removeFleetOf, removeRowsOf, runOnce } from './run.ts';
import {
  slackened,
  withoutTimeLimits,
  type Bounds,
  type DrillContext,
  type Scenario,
} from './scenario.ts';
import { SCENARIOS } from './scenarios.ts';
import { OwnStages, runningStages, type SharedContext, type Stages } from './stages.ts';
import { checkMedians, limitsMedian } from './verdict.ts';

const localScenarios = ({ durability }: DrillOptions): readonly Scenario[] =>
  durability === 'received' ? RECEIVED_SCENARIOS : SCENARIOS;

const printJson = (report: object): void =>
  void process.stdout.write(`${JSON.stringify(report, undefined, 2)}\n`);

/** `holdfast drill`: runs the named drills, or lists all drills if none is named. */
export async function drill(options: DrillOptions, names: readonly string[]): Promise<number> {
  if (options.durability !== undefined && (options.target !== 'local' || options.here === true))
    throw new UsageError('A running installation has its own mysql.durability: omit --durability.');
  const { slack, json = false, production = false } = options;
  if (production && (options.target !== 'local' || options.here === true))
    throw new UsageError(
      '--production requires a temporary local stack: omit --here and --target, or omit --production.',
    );
  if (names.length === 0) {
    list(options.target === 'local' ? localScenarios(options) : CLUSTER_SCENARIOS);
    return EXIT.ok;
  }
  if (production) checkPrerequisites();
  const { passed, outcomes, complaints } = await runDrills(options, names);
  const text = `\n${table(outcomes)}${complaints.map((one) => `FAIL: ${one}\n`).join('')}`;
  (json ? process.stderr : process.stdout).write(text);
  if (production) say(CONDITIONS);
  if (options.timeLimits === false) say('Skipped: all timing limits (--no-time-limits).');
  else if (slack !== 1) say(`All timing limits were multiplied by ${slack} (--slack).`);
  if ('slowdown' in options)
    say(`The clients' pauses were multiplied by ${options.slowdown} (--slowdown).`);
  if (json) printJson({ passed, slack, production, outcomes, complaints });
  return passed ? EXIT.ok : EXIT.failed;
}

/** The combined result of all drills. */
interface Results {
  readonly passed: boolean;
  readonly outcomes: readonly Outcome[];
  /**
   * One sentence for each failed check that covers several drill runs, such as a limit on the
   * median of all runs.
   */
  readonly complaints: readonly string[];
}

/**
 * Runs drills in sequence, and prints the result of each.
 * @throws UsageError for an unknown drill or an invalid option
 */
export async function runDrills(options: DrillOptions, names: readonly string[]): Promise<Results> {
  if (options.target === 'kubernetes') {
    const scenarios = chosen(names, CLUSTER_SCENARIOS, 'drill');
    const cluster = clusterIn(options, process.env);
    return await withDashboard(options.out, (common) =>
      runAll(scenarios, options, clusterStages(cluster, common)),
    );
  }
  const scenarios = chosen(names, localScenarios(options), 'drill');
  return await withDashboard(options.out, (common) =>
    runAll(
      scenarios,
      options,
      options.here === true ? runningStages(options.data, common) : new OwnStages(common, options),
    ),
  );
}

/**
 * Serves a live dashboard while `run` is in progress. Ctrl-C aborts the run and closes the
 * dashboard.
 */
async function withDashboard<T>(
  outDir: string,
  run: (common: SharedContext) => Promise<T>,
): Promise<T> {
  const common = commonFor(outDir);
  const { link, close } = await serveDashboard(0, common.recording.world);
  say(`Dashboard: ${link}`);
  return await run(common).finally(close);
}

function commonFor(outDir: string): SharedContext {
  makeOutDir(outDir, Problem);
  const signal = untilInterrupted('The drill was interrupted.');
  return { now: sharedNow, signal, note: say, recording: new Recording() };
}

async function runAll<S extends DrillContext>(
  scenarios: readonly Scenario<S>[],
  options: DrillOptions,
  stages: Stages<S>,
): Promise<Results> {
  const [outcomes, complaints]: [Outcome[], string[]] = [[], []];
  try {
    for (const { bounds: strict, ...scenario } of scenarios) {
      const bounds =
        options.timeLimits === false ? withoutTimeLimits(strict) : slackened(strict, options.slack);
      const load = slowed(scenario.load, options.slowdown ?? 1);
      const before = outcomes.length;
      for (let run = 1; run <= options.runs; run += 1) {
        outcomes.push(await runOne({ ...scenario, bounds, load }, run, options, stages));
      }
      complaints.push(...checkRuns(scenario.name, bounds, outcomes.slice(before)));
    }
  } catch (error) {
    // After any error, including Ctrl-C, still report the drills that completed.
    if (outcomes.length === 0) throw error;
    complaints.push((error as Error).message);
  } finally {
    await stages.end();
  }
  return { passed: outcomes.every(isPassed) && complaints.length === 0, outcomes, complaints };
}

/** The minimum number of runs for a meaningful median. */
export const RUNS_FOR_MEDIAN = 5;

function checkRuns(name: string, bounds: Bounds, runs: readonly Outcome[]): readonly string[] {
  const verdicts = verdictsOf(runs);
  if (verdicts.length >= RUNS_FOR_MEDIAN)
    return checkMedians(bounds, verdicts).map((text) => `${name}: ${text}`);
  if (limitsMedian(bounds))
    say(`Skipped: the limit on the median of ${name}, which requires --runs ${RUNS_FOR_MEDIAN}.`);
  return [];
}

/** Runs a drill once, prints the result, and deletes the rows that the drill wrote. */
export async function runOne<S extends DrillContext>(
  scenario: Scenario<S>,
  run: number,
  { runs, out, minutes, slowdown }: Pick<DrillOptions, 'runs' | 'out' | 'minutes' | 'slowdown'>,
  stages: Stages<S>,
): Promise<Outcome> {
  const stage = { ...(await stages.stageFor(scenario)), minutes, slowdown };
  say(`${scenario.name}, run ${run} of ${runs}: ${scenario.says} …`);
  const marker = newMarker();
  const file = join(out, `${scenario.name}-${stampNow()}.jsonl`);
  try {
    const { outcome } = await runOnce(scenario, stage, { run, marker, file });
    stages.record?.(isPassed(outcome));
    say(details(outcome));
    if (outcome.kind === 'judged') say(`Replay: npx holdfast dashboard ${file}`);
    return outcome;
  } finally {
    await (scenario.hasFleet === true ? removeFleetOf(stage) : removeRowsOf(stage, marker));
  }
}

/** The recovery timeout. It allows for a re-seed and, on Kubernetes, a pod replacement. */
const HEAL_MS = { local: 90_000, production: 300_000, kubernetes: 240_000 } as const;

/** `holdfast chaos`: injects random faults, one round after another. */
export async function chaos(options: ChaosOptions): Promise<number> {
  const { seed, json = false, production = false } = options;
  if (production) checkPrerequisites();
  const { totals, rounds, complaints, changedRows, skipped = [] } = await chaosOnTarget(options);
  const passed = complaints.length === 0;
  if (rounds.length > 0)
    say(`\n${table(rounds.map((round) => ({ ...round, drill: 'chaos (API)' }))).trimEnd()}`);
  say(`\n${summaryOf(totals)}`);
  if (production) say(CONDITIONS);
  for (const text of skipped) say(`Skipped: ${text}.`);
  for (const text of complaints) say(`FAIL: ${text.split('\n')[0]}`);
  const { faults, operations } = totals;
  const sums = { rounds: totals.rounds, ...sumsOf(verdictsOf(rounds)) };
  if (json) printJson({ passed, seed, sums, faults, operations, skipped, complaints, changedRows });
  return passed ? EXIT.ok : EXIT.failed;
}

async function chaosOnTarget(options: ChaosOptions): Promise<ChaosResult> {
  const { minutes, seed, round, rounds, out: outDir, target, slack } = options;
  const healMs = HEAL_MS[options.production === true ? 'production' : target] * slack;
  const plan = { minutes, seed, round, rounds, outDir, healMs };
  if (target === 'local') {
    // The SQL checks already keep the load running before and after each fault.
    const local = { ...plan, load: DRILL_LOAD, calm: { beforeMs: 0, afterMs: 0 } };
    const run = (common: SharedContext): Promise<ChaosResult> =>
      runLocalChaos(local, options, common);
    if (options.sites === true) return await runSiteChaos(local, options, commonFor(outDir));
    // The dashboard shows only the API load.
    return await (options.sqlOnly === true ? run(commonFor(outDir)) : withDashboard(outDir, run));
  }
  const cluster = clusterIn(options, process.env);
  return await withDashboard(outDir, async (common) => {
    const stages = clusterStages(cluster, common);
    try {
      const stage = await stages.stageFor({ name: 'chaos', needs: 'links' });
      return await runChaos({ ...plan, kinds: CLUSTER_KINDS, load: CLUSTER_LOAD }, stage);
    } finally {
      await stages.end();
    }
  });
}
