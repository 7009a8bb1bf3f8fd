import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGtidSet } from '../../../common/gtid/set.ts';
import { continuesHistory } from './replica.ts';

const OLD = '00000000-0000-0000-0000-00000000000a';
const NEW = '00000000-0000-0000-0000-00000000000b';

const continues = (sourceUuid: string | undefined, transactions: string): boolean =>
  continuesHistory(
    { sourceUuid, transactions: parseGtidSet(transactions) },
    { serverUuid: NEW, executed: parseGtidSet(`${OLD}:1-10,${NEW}:1`) },
  );

test('a replica of the new primary continues its history, even if it lags', () => {
  assert.equal(continues(NEW, `${OLD}:1-10,${NEW}:1`), true);
  assert.equal(continues(NEW, `${OLD}:1-7`), true);
});

test('a replica with a discarded transaction does not, even if it follows the new primary', () => {
  assert.equal(continues(NEW, `${OLD}:1-11,${NEW}:1`), false);
});

test('a replica that could still receive from the old primary does not', () => {
  assert.equal(continues(OLD, `${OLD}:1-10`), false);
  assert.equal(continues(undefined, `${OLD}:1-10`), false);
});
