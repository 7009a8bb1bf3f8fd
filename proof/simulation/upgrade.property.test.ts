import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAll } from './pool.ts';
import { seededSchedules } from './seeds.ts';

const COUNT = Number(process.env['SIMULATION_SEEDS'] ?? 200);

for (const older of [[0, 1], [0]]) {
  test(
    `no rule is broken with MySQL 8.4 on ${older.length} of 3 members`,
    { timeout: 900_000 },
    async () => {
      const schedules = [...seededSchedules(1, COUNT)].map((schedule) => ({ ...schedule, older }));
      const { done, violations } = await runAll(schedules);
      assert.deepEqual(violations, []);
      assert.equal(done, COUNT);
    },
  );
}
