import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_MARK } from '../../common/mysql/unlogged-mark.ts';
import { member, primary, uuidOf } from './fixtures.ts';
import { markFor } from './unlogged.ts';

const mark = { ...NO_MARK, state: 'discard', origin: uuidOf(0) } as const;

test('a pending `data discard` is canceled, and the data protected again, if a failover promotes the member', () => {
  assert.equal(markFor(primary(0, { mark }).status, undefined)?.state, 'held');
});

test('a pending `data discard` stays in effect on a replica or a read-only primary', () => {
  assert.equal(markFor(member(1, { mark }).status, undefined), undefined);
  assert.equal(markFor(primary(0, { mark, readOnly: true }).status, undefined), undefined);
});
