import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readMark } from './unlogged-mark.ts';

const OLD_UUID = '11111111-1111-4111-8111-111111111111';
const NEW_UUID = '22222222-2222-4222-8222-222222222222';
const stored = (state) => `${state}|${OLD_UUID}|||root set sql_log_bin`;

test('a clone of a member does not inherit the consent to discard its data', () => {
  assert.equal(readMark(stored('discard'), OLD_UUID).state, 'discard');
  assert.equal(readMark(stored('discard'), NEW_UUID).state, 'held');
});

test('the consent to discard survives a failed CLONE and a restart with a new server UUID', () => {
  assert.equal(readMark(stored('discard'), NEW_UUID, true).state, 'discard');
  const { state, origin } = readMark(stored('held'), NEW_UUID, true);
  assert.deepEqual({ state, origin }, { state: 'held', origin: OLD_UUID });
});
