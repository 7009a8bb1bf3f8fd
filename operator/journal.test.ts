import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Journal } from './journal.ts';

test('records each event with its code, level, member and duration, and drops an immediate repetition', () => {
  const journal = new Journal(['mysql-0', 'mysql-1'], () => undefined);
  journal.note('RESEED_COMPLETED', 'mysql-1 was re-seeded from mysql-0', { durationMs: 84.4 });
  journal.warn('OPERATOR_STALLED', 'Overloaded');
  journal.warn('OPERATOR_STALLED', 'Overloaded');
  assert.deepEqual(
    journal.events.map(({ at: _at, ...event }) => event),
    [
      {
        code: 'RESEED_COMPLETED',
        text: 'mysql-1 was re-seeded from mysql-0',
        member: 'mysql-1',
        durationMs: 84,
      },
      { code: 'OPERATOR_STALLED', text: 'Overloaded', isWarning: true },
    ],
  );
});
