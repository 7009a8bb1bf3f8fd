import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { ROOT } from '../../../common/paths.ts';
import { reasonOf } from '../../../common/terminal/reports.ts';
import { sharedNow } from '../../../dashboard/server/clock.ts';
import { Recording } from '../../../dashboard/server/recording.ts';
import { say, untilInterrupted } from '../../../drills/command.ts';
import { NO_FAULT } from '../../../drills/faults/no-fault.ts';
import { findWordpress } from '../../../drills/gateway/applications/wordpress.ts';
import { DRIVER_TOOLCHAINS } from '../../../drills/gateway/drivers/install.ts';
import { missingToolchains, PYTHON } from '../../../drills/gateway/toolchains.ts';
import { Disks } from '../../../drills/harness/disks.ts';
import { missingForPreload } from '../../../drills/harness/preload.ts';
import { runOne, RUNS_FOR_MEDIAN } from '../../../drills/main.ts';
import { details, isPassed } from '../../../drills/results.ts';
import { withoutTimeLimits, type Scenario } from '../../../drills/scenario.ts';
import { missingForQuota } from '../../../drills/stack/cpu-quota.ts';
import { OwnStages } from '../../../drills/stages.ts';
import { checkMedians, type Verdict } from '../../../drills/verdict.ts';
import { slowTest } from '../../tiers.ts';
import { benchmark } from './benchmark.ts';
import { DRILLS, localScenarioOf, type Variant } from './selection.ts';

/* One test for each local drill row, with its name as the title. Consecutive drills share a stack. */

const out = join(ROOT, 'drill-reports');
const signal = untilInterrupted('The drill was interrupted.');
const common = { now: sharedNow, signal, note: say, recording: new Recording() };
const ordinary = new OwnStages(common);
const production = new OwnStages(common, { production: true });
after(ordinary.end);
after(production.end);

async function missingFor({ name, needs }: Scenario): Promise<string | undefined> {
  if (needs === 'disks') return Disks.missingPrerequisite();
  if (needs === 'clocks') return missingForPreload();
  if (needs === 'virtual IP' && spawnSync('unshare', ['-Urn', 'true']).status !== 0)
    return 'unprivileged user namespaces';
  if (name.startsWith('cpu-shortage')) return missingForQuota();
  if (name === 'gateway-drivers') return (await missingToolchains(DRIVER_TOOLCHAINS))[0];
  if (name === 'gateway-django') return (await missingToolchains([PYTHON]))[0];
  if (name === 'gateway-wordpress') return await findWordpress().then(() => undefined, reasonOf);
  return undefined;
}

async function pass(scenario: Scenario, stages = ordinary): Promise<Verdict> {
  const outcome = await runOne(scenario, 1, { runs: 1, out }, stages);
  const report = details(outcome);
  assert.ok(outcome.kind === 'judged' && isPassed(outcome), report);
  if (scenario.clients !== undefined && scenario.hasFleet !== true)
    assert.equal(report.match(/: [1-9]\d* acknowledged writes/g)?.length, scenario.load.writers);
  if (scenario.name === 'gateway-drivers')
    assert.match(report, /Session recoveries.* committed [1-9]/);
  return outcome.verdict;
}

const untimed = (scenario: Scenario): Scenario => ({
  ...scenario,
  bounds: withoutTimeLimits(scenario.bounds),
});

const writeGapOf = async (scenario: Scenario): Promise<number> =>
  (await pass(untimed(scenario))).figures.longestWriteGapMs;

const RUNNERS: Record<Variant['kind'], (scenario: Scenario) => Promise<unknown>> = {
  drill: (scenario) => pass(untimed(scenario)),
  production: (scenario) => pass(untimed(scenario), production),
  timed: async (scenario) => {
    const verdicts: Verdict[] = [];
    while (verdicts.length < RUNS_FOR_MEDIAN) verdicts.push(await pass(scenario));
    assert.deepEqual(checkMedians(scenario.bounds, verdicts), []);
  },
  benchmark: (scenario) =>
    benchmark({
      runs: 3,
      limitMs: scenario.bounds.longestWriteGapMs,
      maxBaselineMs: 1000,
      baseline: () => writeGapOf({ ...scenario, ...NO_FAULT }),
      fault: () => writeGapOf(scenario),
    }).then(say),
};

for (const row of DRILLS.filter(({ place }) => place === 'local')) {
  slowTest(row.name, { timeout: 1_800_000 }, async (t) => {
    const scenario = localScenarioOf(row);
    const isProduction = row.kind === 'production';
    const missing =
      (isProduction ? missingForPreload() : undefined) ?? (await missingFor(scenario));
    if (missing !== undefined) return t.skip(`missing prerequisite: ${missing}`);
    signal.throwIfAborted();
    mkdirSync(out, { recursive: true });
    await (isProduction ? ordinary : production).end();
    await RUNNERS[row.kind](scenario);
  });
}
