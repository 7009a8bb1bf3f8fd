import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAll } from '../simulation/pool.ts';
import { SCENARIOS } from '../simulation/scenarios/scenarios.ts';
import { seededSchedules } from '../simulation/seeds.ts';
import { SITE_SCENARIOS } from '../simulation/sites/schedules.ts';
import { MUTANTS } from './mutants.ts';

/**
 * The number of random fault schedules to run after the scripted scenarios. The scripted scenarios
 * already catch most mutants.
 */
const SEEDS = 1000;
/** If set, skips the scripted scenarios and runs this many random schedules instead. */
const ALONE = Number(process.env['MUTANT_SEEDS'] ?? 0);

/** The seeds that vary each scenario's timing. */
const TIMES = [1, 2, 3, 4, 5];

/**
 * Returns the fault schedules to run. Each scenario runs with every timing seed, and each of those
 * runs twice. The second run disables rewinds, so that an old primary with unacknowledged commits
 * must be cloned.
 */
function variantsOf(scenarios: typeof SCENARIOS) {
  const timings = scenarios.flatMap(({ schedule }) =>
    [...new Set([schedule.seed, ...TIMES])].map((seed) => ({ ...schedule, seed })),
  );
  return [...timings, ...timings.map((one) => ({ ...one, rewind: 'unsupported' as const }))];
}

for (const { name, scenario, rule, edits } of MUTANTS) {
  test(
    `the simulation catches the mutant ${name}, which removes this rule: ${rule}`,
    { timeout: 600_000 },
    async () => {
      const expected = [...SCENARIOS, ...SITE_SCENARIOS].filter((one) => one.name === scenario);
      assert.equal(expected.length, 1, `no scenario is named ${scenario}`);
      const schedules =
        ALONE > 0 && expected[0]?.schedule.standby !== true
          ? seededSchedules(1, ALONE)
          : [...variantsOf(expected), ...variantsOf(SCENARIOS), ...seededSchedules(1, SEEDS)];
      const { violations, done } = await runAll(schedules, { edits, stopAtFirst: true });
      assert.notEqual(
        violations.length,
        0,
        `no rule was broken in ${done} schedules without this rule of the operator's`,
      );
    },
  );
}
