import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ScheduledEvent } from './events.ts';
import { planFor } from './plan.ts';

const EVENT: ScheduledEvent = {
  schema: 'shop',
  name: 'job',
  status: 'ENABLED',
  alteredAt: 100,
  age: 60,
  dueAt: 150,
  dueIn: -10,
  isRecurring: false,
  isPreserved: true,
  hasBegun: false,
  isInherited: false,
  definer: 'root@localhost',
  characterSet: 'utf8mb4',
  collation: 'utf8mb4_0900_ai_ci',
};
const NOTHING = { restore: [], lookUp: [], record: [], forget: [] };
const RUNNING = { isRunning: true, inProgress: [] };
const DISABLED = { schema: 'shop', name: 'job', alteredAt: 100, enabled: false };

test('the operator delays recording the status of a just-altered scheduled event, because event timestamps cannot distinguish two changes in one second', () => {
  assert.deepEqual(planFor([{ ...EVENT, age: 1 }], [], RUNNING), NOTHING);
});

test('the operator disables a one-time scheduled event on the current primary if the event has already run on an earlier primary', () => {
  assert.deepEqual(planFor([EVENT], [DISABLED], RUNNING), {
    ...NOTHING,
    restore: [{ event: EVENT, enabled: false }],
  });
});

test('the operator updates its stored status of a disabled scheduled event when a user enables the event', () => {
  assert.deepEqual(planFor([{ ...EVENT, alteredAt: 105 }], [DISABLED], RUNNING), {
    ...NOTHING,
    record: [{ schema: 'shop', name: 'job', alteredAt: 105, enabled: true }],
  });
});

const BEGUN: ScheduledEvent = { ...EVENT, status: 'DISABLED', hasBegun: true };
const ENABLED = { ...DISABLED, enabled: true };

test('a one-time event is recorded as disabled only when its run has ended', () => {
  assert.deepEqual(planFor([BEGUN], [ENABLED], { ...RUNNING, inProgress: [BEGUN] }), NOTHING);
  assert.deepEqual(planFor([BEGUN], [ENABLED], RUNNING), { ...NOTHING, record: [DISABLED] });
});

test('a one-time event that was interrupted on this member is restored like a replicated one', () => {
  const stopped = { ...RUNNING, isRunning: false };
  assert.deepEqual(planFor([BEGUN], [ENABLED], stopped), {
    ...NOTHING,
    restore: [{ event: BEGUN, enabled: true }],
  });
  assert.deepEqual(planFor([BEGUN], [DISABLED], stopped), NOTHING);
});

test('a one-time event that is enabled on a clone is restored like a replicated one', () => {
  const event = { ...EVENT, isInherited: true };
  assert.deepEqual(planFor([event], [], RUNNING), {
    ...NOTHING,
    restore: [{ event, enabled: true }],
  });
});
