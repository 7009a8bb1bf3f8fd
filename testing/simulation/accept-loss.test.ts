import assert from 'node:assert/strict';
import { test } from 'node:test';
import { outside, Simulation } from './run.ts';
import { fault, scheduleOf } from './scenarios/scenario.ts';

/** Freezes the primary and a replica, and runs until a condition holds. */
function frozenUntil(isDue: (simulation: Simulation) => boolean) {
  const faults = [
    fault({ at: 5000, kind: 'freeze', target: 0, forMs: 22_000 }),
    fault({ at: 5000, kind: 'freeze', target: 1, forMs: 22_000 }),
  ];
  const simulation = new Simulation(scheduleOf(faults), undefined);
  const { timeline } = simulation.system;
  while (timeline.step(5000));
  while (!isDue(simulation) && timeline.step(25_000));
  return simulation;
}

test('a forced failover succeeds even if the locks on the frozen members time out meanwhile', () =>
  outside(() => {
    const { now: lostAt } = frozenUntil(({ operators }) => !operators[0]?.context?.locks.leads)
      .system.timeline;
    const { system, operators } = frozenUntil(() => true);
    const [operator = assert.fail()] = operators;
    system.checks.lossAccepted = true;
    system.timeline.after(lostAt - 10 - system.timeline.now, () => operator.acceptLoss());
    while (system.timeline.step(lostAt + 5000));
    assert.equal(system.members[2]?.mysqld?.isOpen, true);
  }));
