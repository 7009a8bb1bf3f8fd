import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { commandsOf } from '../../operator/commands.ts';
import { outside, Simulation } from './run.ts';
import { after, fault, scheduleOf } from './scenarios/scenario.ts';
import type { Fault } from './schedule.ts';

const REQUEST_AT = 15_000;

/**
 * Requests a switchover through the operator's API. Returns the response and the writable members.
 */
const switchover = (to: string | undefined, ...faults: Fault[]) =>
  outside(() => {
    const { system, operators } = new Simulation(scheduleOf(faults), undefined);
    while (system.timeline.step(REQUEST_AT));
    const { context, loop, process } = operators[0] ?? {};
    assert.ok(context && loop);
    const responses: (string | undefined)[] = [];
    const command = commandsOf(context, loop)[OPERATOR_API.switchover];
    const request = () =>
      void command?.({ to }).then(
        ({ text }) => responses.push(text),
        ({ code }) => responses.push(code),
      );
    system.timeline.after(0, request, process);
    while (responses.length === 0 && system.timeline.step(60_000));
    const writable = system.members.filter(({ mysqld }) => mysqld?.isOpen).map(({ name }) => name);
    return { response: responses[0], writable };
  });

for (const [what, kind, forMs] of [
  ['the operator stalls', 'operator-pause', 700],
  ['its target stalls', 'freeze', 1500],
] as const) {
  test(`a switchover succeeds if ${what} at any point`, async () => {
    const failed = [];
    for (let ms = 0; ms < 70; ms += 2) {
      const { response, writable } = await switchover(
        'mysql-2',
        fault({ at: REQUEST_AT + ms, kind, target: 2, forMs }),
      );
      if (!response?.startsWith('mysql-2 is now the primary') || writable.join() !== 'mysql-2')
        failed.push(`${ms} ms: ${response}, ${writable.join()}`);
    }
    assert.deepEqual(failed, []);
  });
}

test('a switchover succeeds if it is requested while the primary is briefly not responding to status polls', async () => {
  const { writable } = await switchover(
    'mysql-2',
    fault({ at: REQUEST_AT - 620, kind: 'freeze', target: 0, forMs: 700 }),
  );
  assert.deepEqual(writable, ['mysql-2']);
});

test('a switchover reports a timeout if both replicas die after the old primary has stopped accepting writes', async () => {
  const kills = ([1, 2] as const).map((member) =>
    after('offline_mode = ON', { at: REQUEST_AT, kind: 'kill', target: member, forMs: 100_000 }),
  );
  assert.deepEqual(await switchover(undefined, ...kills), {
    response: 'SWITCHOVER_TIMEOUT',
    writable: [],
  });
});

test('a switchover without a primary is refused', async () => {
  const lags = ([1, 2] as const).map((member) =>
    fault({ at: REQUEST_AT - 2000, kind: 'lag', target: member, forMs: 100_000 }),
  );
  const { response } = await switchover(
    'mysql-2',
    ...lags,
    fault({ at: REQUEST_AT - 100, kind: 'kill', target: 0, forMs: 100_000 }),
  );
  assert.equal(response, 'NO_PRIMARY');
});

test('a primary with rows that are in no binary log blocks a switchover, even while that primary is briefly unresponsive', async () => {
  const unlogged = fault({ at: 2500, kind: 'unlogged-write', target: 0, forMs: 1 });
  const refused = await switchover('mysql-2', unlogged);
  assert.deepEqual(refused.writable, ['mysql-0']);
  const late = fault({ at: REQUEST_AT - 620, kind: 'freeze', target: 0, forMs: 700 });
  assert.deepEqual(await switchover('mysql-2', unlogged, late), refused);
});
