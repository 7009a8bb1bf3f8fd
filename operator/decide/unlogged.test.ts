import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_MARK } from '../../common/mysql/unlogged-mark.ts';
import { member, primary, uuidOf } from './fixtures.ts';
import { markFor } from './unlogged.ts';

const mark = { ...NO_MARK, state: 'discard', origin: uuidOf(0) } as const;

test('a member that is promoted before its data was discarded is held again', () => {
  assert.equal(markFor(primary(0, { mark }).status, undefined)?.state, 'held');
});

test('a replica or a drained primary keeps its discard mark', () => {
  assert.equal(markFor(member(1, { mark }).status, undefined), undefined);
  assert.equal(markFor(primary(0, { mark, readOnly: true }).status, undefined), undefined);
});
