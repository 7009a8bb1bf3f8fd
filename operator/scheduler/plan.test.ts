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

test('does not record the status of a just-altered event, since another change in the same second would go unnoticed', () => {
  assert.deepEqual(planFor([{ ...EVENT, age: 1 }], []), NOTHING);
});

test('disables a one-time event that is enabled on this member but has already run on an earlier primary', () => {
  assert.deepEqual(planFor([EVENT], [DISABLED]), {
    ...NOTHING,
    restore: [{ event: EVENT, enabled: false }],
  });
});

test('updates the recorded status of an event that a user has enabled since it was recorded', () => {
  assert.deepEqual(planFor([{ ...EVENT, alteredAt: 105 }], [DISABLED]), {
    ...NOTHING,
    record: [{ schema: 'shop', name: 'job', alteredAt: 105, enabled: true }],
  });
});
