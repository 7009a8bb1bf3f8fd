import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_MARK } from '../../../common/mysql/unlogged-mark.ts';
import { member, primary, uuidOf } from '../fixtures.ts';
import { markFor } from './unlogged.ts';

const mark = { ...NO_MARK, state: 'discard', origin: uuidOf(0) } as const;

test('promoting a member cancels its pending `holdfast data discard`, so that a re-seed cannot wipe its data that is in no binary log', () => {
  assert.equal(markFor(primary(0, { mark }).status, undefined)?.state, 'held');
});

test('the permission to wipe a member, given by `holdfast data discard`, stays in effect while the member is a replica or a read-only primary', () => {
  assert.equal(markFor(member(1, { mark }).status, undefined), undefined);
  assert.equal(markFor(primary(0, { mark, readOnly: true }).status, undefined), undefined);
});
