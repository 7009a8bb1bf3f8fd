import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refused } from '../../data/migrate/errors.ts';
import type { MigrationStatus } from '../../data/migrate/state.ts';
import { rethrowWithStatus } from './explain.ts';

const TIMEOUT = new Refused('The follower has not caught up within 30 s.');
const LAGGING: MigrationStatus = {
  id: 'a',
  shard: 0,
  source: 'old:3306',
  databases: ['shop'],
  wayBack: false,
  phase: 'following',
  broken: null,
  waiting: null,
  copy: null,
  lagSeconds: 40,
};

test('names what the follower waits for, even if the first poll falls into a retry', async () => {
  const statuses = [LAGGING, { ...LAGGING, waiting: 'Run GRANT TRIGGER' }];
  await assert.rejects(
    rethrowWithStatus(TIMEOUT, async () => statuses.shift()),
    {
      code: 'MIGRATION_REFUSED',
      message: /30 s\.\nMigration: .*Waiting to retry: Run GRANT TRIGGER\.(?!.*fewer writes)/,
    },
  );
});

test('recommends fewer writes if the follower only lags', () =>
  assert.rejects(
    rethrowWithStatus(TIMEOUT, async () => LAGGING),
    /lag 40\.0 s\. Retry when there are fewer writes/,
  ));

test('keeps the refusal if the status is unavailable', () =>
  assert.rejects(
    rethrowWithStatus(TIMEOUT, () => Promise.reject(new Error('down'))),
    /30 s\.\nCheck npx holdfast migrate status/,
  ));

test('rethrows other errors unchanged', () =>
  assert.rejects(
    rethrowWithStatus(new Refused('They differ.'), async () => LAGGING),
    { message: 'They differ.' },
  ));
