import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reportOf } from '../report.ts';
import { outside, run } from '../run.ts';
import { fault, scheduleOf } from './scenario.ts';
import { SCENARIOS } from './scenarios.ts';

Error.stackTraceLimit = 5;

/** Each scenario runs with several timing seeds, so that it does not depend on one event order. */
const SEEDS = [1, 2, 3, 4, 5];

for (const { name, text, schedule, ends } of SCENARIOS) {
  test(`${name}: ${text}`, { timeout: 60_000 }, () =>
    outside(() => {
      for (const seed of new Set([schedule.seed, ...SEEDS])) {
        const outcome = run({ ...schedule, seed });
        assert.equal(
          outcome.violation,
          undefined,
          outcome.violation && reportOf({ ...schedule, seed }),
        );
        if (ends !== 'healed or refused')
          assert.equal(outcome.refused, ends === 'refused', `seed ${seed}`);
      }
    }),
  );
}

test('the cluster recovers without an administrator after the primary loses its disk and two appliers fail', async () => {
  const { schedule } =
    SCENARIOS.find(({ name }) => name === 'two-broken-appliers') ?? assert.fail();
  // The faults come together. A write between the first two would begin a re-seed, and the operator
  // would then be right to refuse the failover.
  const faults = schedule.faults.map((one) => ({ ...one, at: Math.max(one.at, 7546) }));
  for (const seed of [schedule.seed, ...SEEDS]) {
    const { violation, refused } = await outside(() => run({ ...schedule, faults, seed }));
    assert.deepEqual([violation, refused], [undefined, false], `seed ${seed}`);
  }
});

test('the operator refuses to fail over if the last writes survive only in the relay log of a member with errant transactions', async () => {
  const faults = [
    fault({ at: 3952, kind: 'isolate', target: 0, forMs: 1404 }),
    fault({ at: 8000, kind: 'kill', target: 1, forMs: 155 }),
    fault({ at: 8660, kind: 'lose-disk', target: 2, forMs: 98 }),
  ];
  const load = { writers: 1, pauseMs: 408, retries: true };
  const schedule = scheduleOf(faults, { operators: 2, lease: true, load, rewind: 'unsupported' });
  const refusals: string[] = [];
  // Try several seeds, because only some timings leave the last writes in the errant member's relay
  // log.
  for (let seed = 1; seed <= 12; seed += 1) {
    const lines: string[] = [];
    const { violation, refused } = await outside(() =>
      run({ ...schedule, seed }, (_, __, what) => lines.push(what)),
    );
    assert.equal(violation, undefined, `seed ${seed}`);
    if (refused) refusals.push(lines.join());
  }
  assert.notEqual(refusals.length, 0);
  for (const history of refusals)
    assert.match(history, /epoch 3 is lost or unapplied in the relay log of mysql-0/);
});

test('a failover satisfies a pending switchover request, so the primary changes only once', async () => {
  const opened: string[] = [];
  const faults = [
    fault({ at: 5000, kind: 'freeze', target: 'primary', forMs: 6000 }),
    fault({ at: 5800, kind: 'switchover', target: 'primary', forMs: 1 }),
  ];
  await outside(() =>
    run(scheduleOf(faults), (_, __, what) => {
      if (what.endsWith(' now accepts writes')) opened.push(what);
    }),
  );
  assert.equal(opened.length, 2, `at the start, and when the primary froze: ${opened.join(', ')}`);
});

test("a replica's earlier wait for a re-seed does not delay its next repair", async () => {
  const crashesAt = 24_000;
  const crashes = [1, 2].map((target) =>
    fault({ at: crashesAt, kind: 'applier-crashes', target, forMs: 1 }),
  );
  const longWait = [
    fault({ at: 4000, kind: 'kill', target: 2, forMs: 14_000 }),
    fault({ at: 5000, kind: 'applier-deadlocks', target: 1, forMs: 1 }),
  ];
  async function repairMs(faults): Promise<number> {
    const reseeds: number[] = [];
    const { violation } = await outside(() =>
      run(scheduleOf(faults), (at, _, what) => {
        if (at > crashesAt && what.includes(' was re-seeded ')) reseeds.push(at - crashesAt);
      }),
    );
    assert.equal(violation, undefined);
    assert.equal(reseeds.length, 2);
    return Math.max(...reseeds);
  }
  const [alone, afterWait] = [await repairMs(crashes), await repairMs([...longWait, ...crashes])];
  assert.ok(afterWait < 2 * alone, `${afterWait} ms after the wait, and ${alone} ms without it`);
});
