import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAll } from './pool.ts';
import { outside, run } from './run.ts';
import { scheduleOf } from './scenarios/scenario.ts';
import type { Fault } from './schedule.ts';
import { seededSchedules } from './seeds.ts';

const COUNT = Number(process.env['SIMULATION_SEEDS'] ?? 200);

for (const older of [[0, 1], [0]]) {
  test(
    `random faults violate no invariant mid-upgrade, with ${older.length} of 3 members on MySQL 8.4 and the rest on 9.7`,
    { timeout: 900_000 },
    async () => {
      const schedules = [...seededSchedules(1, COUNT)].map((schedule) => ({ ...schedule, older }));
      const { done, violations } = await runAll(schedules);
      assert.deepEqual(violations, []);
      assert.equal(done, COUNT);
    },
  );
}

/** The members that have accepted writes, in order. */
async function primaries(older: readonly number[], faults: readonly Fault[]): Promise<string[]> {
  const opened: string[] = [];
  const { violation } = await outside(() =>
    run(scheduleOf(faults, { older }), (_, __, what) => {
      opened.push(...(/mysql-\d(?= now accepts writes$)/.exec(what) ?? []));
    }),
  );
  assert.equal(violation, undefined);
  return opened;
}

/** The primary, mysql-0, dies when only mysql-2 has received the latest writes. */
const ONLY_THE_LAST_HAS_ALL: readonly Fault[] = [
  { at: 4000, kind: 'isolate-from-members', target: 1, operator: 0, forMs: 1000 },
  { at: 4900, kind: 'kill', target: 0, operator: 0, forMs: 8000 },
];

test("with mixed MySQL versions, a failover promotes a replica of the old primary's release series, even if the other replica has more transactions", async () => {
  assert.deepEqual(await primaries([], ONLY_THE_LAST_HAS_ALL), ['mysql-0', 'mysql-2']);
  assert.deepEqual(await primaries([0, 1], ONLY_THE_LAST_HAS_ALL), ['mysql-0', 'mysql-1']);
  assert.deepEqual(await primaries([2], ONLY_THE_LAST_HAS_ALL), ['mysql-0', 'mysql-1']);
});

test(
  'the simulation reports a violation if the operator is mutated to clone between MySQL 8.4 and 9.7',
  { timeout: 900_000 },
  async () => {
    const edit = {
      file: 'operator/decide/repair/donor.ts',
      find: 'isSameSeries(donor, own)',
      replace: 'true',
    };
    const schedules = [...seededSchedules(1, 1000)].map((one) => ({ ...one, older: [0, 1] }));
    const { violations } = await runAll(schedules, { edits: [edit], stopAtFirst: true });
    assert.equal(violations[0]?.rule, 'no clone across MySQL series');
  },
);
