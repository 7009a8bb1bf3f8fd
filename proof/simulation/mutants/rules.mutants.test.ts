import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAll } from '../pool.ts';
import { SCENARIOS } from '../scenarios/scenarios.ts';
import { seededSchedules } from '../seeds.ts';
import { MUTANTS } from './mutants.ts';

/** The number of random schedules to run after the scripted scenarios, which catch most mutants. */
const SEEDS = 1000;
/** If set, skips the scripted scenarios and runs this many random schedules instead. */
const ALONE = Number(process.env['MUTANT_SEEDS'] ?? 0);

/** The seeds that vary each scenario's timing. */
const TIMES = [1, 2, 3, 4, 5];

/**
 * Returns each scenario's fault schedule with every timing seed: first as defined, then with
 * rewinds disabled, so that a diverged old primary must be cloned.
 */
function variantsOf(scenarios: typeof SCENARIOS) {
  const timings = scenarios.flatMap(({ schedule }) =>
    [...new Set([schedule.seed, ...TIMES])].map((seed) => ({ ...schedule, seed })),
  );
  return [...timings, ...timings.map((one) => ({ ...one, rewind: 'unsupported' as const }))];
}

for (const { name, scenario, rule, edits } of MUTANTS) {
  test(`${name} is caught: ${rule}`, { timeout: 600_000 }, async () => {
    const expected = SCENARIOS.filter((one) => one.name === scenario);
    assert.equal(expected.length, 1, `no scenario is named ${scenario}`);
    const schedules =
      ALONE > 0
        ? seededSchedules(1, ALONE)
        : [...variantsOf(expected), ...variantsOf(SCENARIOS), ...seededSchedules(1, SEEDS)];
    const { violations, done } = await runAll(schedules, { edits, stopAtFirst: true });
    assert.notEqual(
      violations.length,
      0,
      `no rule was broken in ${done} schedules without this rule of the operator's`,
    );
  });
}
