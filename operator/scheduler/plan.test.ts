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
  definer: 'root@localhost',
  characterSet: 'utf8mb4',
  collation: 'utf8mb4_0900_ai_ci',
};
const NOTHING = { restore: [], lookUp: [], record: [], forget: [] };
const DISABLED = { schema: 'shop', name: 'job', alteredAt: 100, enabled: false };

test('the operator delays recording the status of a just-altered scheduled event, because event timestamps cannot distinguish two changes in one second', () => {
  assert.deepEqual(planFor([{ ...EVENT, age: 1 }], []), NOTHING);
});

test('the operator disables a one-time scheduled event on the current primary if the event has already run on an earlier primary', () => {
  assert.deepEqual(planFor([EVENT], [DISABLED]), {
    ...NOTHING,
    restore: [{ event: EVENT, enabled: false }],
  });
});

test('the operator updates its stored status of a disabled scheduled event when a user enables the event', () => {
  assert.deepEqual(planFor([{ ...EVENT, alteredAt: 105 }], [DISABLED]), {
    ...NOTHING,
    record: [{ schema: 'shop', name: 'job', alteredAt: 105, enabled: true }],
  });
});
