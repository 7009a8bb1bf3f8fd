import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tableOf } from './page.ts';
import type { Result } from './trial.ts';

const PASSED: Result = {
  row: { title: 'Knex', driver: 'knex' },
  version: '3.3.0',
  comparison: 'same',
  errors: { start: 0, kill: 0 },
  totals: { writes: 9, lost: 0, duplicated: 0 },
};

test('shows a dash instead of an error count for a fault that the client was not tested with', () => {
  assert.equal(
    tableOf([PASSED]).split('\n')[2],
    '| Knex | yes | same | 0 | – | – | – | 0 / 0 of 9 | `--for knex` | 3.3.0 |',
  );
});

test('marks a client as failed for any difference from stock MySQL, error, lost write or duplicated write', () => {
  const changes: readonly Partial<Result>[] = [
    { comparison: 'differs' },
    { errors: { start: 1 } },
    { errors: { reload: 1 } },
    { totals: { writes: 9, lost: 1, duplicated: 0 } },
    { totals: { writes: 9, lost: 0, duplicated: 1 } },
  ];
  for (const change of changes) assert.match(tableOf([{ ...PASSED, ...change }]), /\*\*no\*\*/);
});
