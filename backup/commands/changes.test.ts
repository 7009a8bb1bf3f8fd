import assert from 'node:assert/strict';
import { test } from 'node:test';
import { suspicionOf } from './changes.ts';

const TRANSACTION = { uuid: '', number: 1, committedAt: 0, from: 0, to: 0 };

test('lists DDL, except for the statements that the service runs at each start', async () => {
  const of = (statement: string): Promise<string | undefined> =>
    suspicionOf('', { ...TRANSACTION, statement });
  assert.equal(await of('DROP TABLE\n  property'), 'DROP TABLE property');
  assert.equal(await of('CREATE TABLE IF NOT EXISTS migration (name VARCHAR(100))'), undefined);
  assert.equal(await of('CREATE DEFINER=`a`@`%` TRIGGER IF NOT EXISTS x BEFORE'), undefined);
});
