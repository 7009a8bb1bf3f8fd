import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PurgeSchedule } from './purge.ts';

test('purges once a second until the changes of a bulk update are gone, and then waits for new changes', async () => {
  const schedule = new PurgeSchedule();
  const purgedAt: number[] = [];
  for (let now = 0; now <= 9000; now += 250) {
    const last = now < 8000 ? 130_000 : 135_001;
    await schedule.run(last, now, async () => purgedAt.push(now) < 3);
  }
  assert.deepEqual(purgedAt, [0, 1000, 2000, 8000]);
});
