import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAll } from './pool.ts';
import { after, before, fault, scheduleOf } from './scenarios/scenario.ts';
import type { Fault } from './schedule.ts';
import { seededSchedules } from './seeds.ts';

/**
 * The seeds are fixed, so that a new failure is caused by a code change and not by chance. Use `npx
 * npm run simulate` to try new seeds.
 */
const first = Number(process.env['SIMULATION_SEED'] ?? 795_380_608);
const count = Number(process.env['SIMULATION_SEEDS'] ?? 2000);

test(
  `the simulated cluster violates no invariant under the random faults of seeds ${first} to ${first + count - 1}`,
  { timeout: 180_000 },
  async () => {
    const { done, simulatedMs, violations } = await runAll(seededSchedules(first, count));
    assert.deepEqual(
      violations,
      [],
      'npm run simulate -- --seeds 1 --seed S shows the shortest history',
    );
    assert.equal(done, count);
    assert.ok(simulatedMs >= done * 30_000, `${simulatedMs} ms for ${done} schedules`);
  },
);

/**
 * Faults that make the operator repair the old primary during a promotion:
 * 1. The primary freezes.
 * 2. Replica A is promoted, but loses power before a replica acknowledges the record of the
 * promotion (the epoch row).
 * 3. Replica B loses its disk.
 * 4. A is promoted again. Both this promotion and the repair now try to make the old primary
 * replicate from A.
 */
const REPAIRED_AT_ONCE: readonly Fault[] = [
  fault({ at: 4965, kind: 'freeze', target: 0, forMs: 2172 }),
  before('INSERT INTO', { at: 3000, kind: 'isolate-from-members', forMs: 112 }),
  after('INSERT INTO', { at: 3000, kind: 'power', forMs: 4180 }),
  fault({ at: 7313, kind: 'lose-disk', target: 2, forMs: 59 }),
];

test('the operator delays the repair of an old primary until a concurrent promotion has turned that member into a replica', async () => {
  // Pairs of [seed, pause between writes in ms] with which the old primary's repair overlaps the
  // promotion.
  const times = [
    [79, 310],
    [1827, 290],
    [1983, 350],
    [2764, 160],
    [3277, 290],
    [3507, 90],
  ] as const;
  const schedules = times.map(([seed, pauseMs]) =>
    scheduleOf(REPAIRED_AT_ONCE, { seed, load: { writers: 2, pauseMs } }),
  );
  const { violations } = await runAll(schedules);
  assert.deepEqual(violations, []);
});
