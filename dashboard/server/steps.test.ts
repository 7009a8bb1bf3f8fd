import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stepOf } from './steps.ts';

const EVENT = { at: '2026-01-01T00:00:00.123Z', text: 'Any text', member: 'mysql-1' };

test('recognizes the steps of a failover by their event codes', () => {
  const codes = [
    'PRIMARY_CHANGE_STARTED',
    'MEMBERS_FENCED',
    'PRIMARY_ELECTED',
    'EPOCH_RECORDED',
    'PRIMARY_WRITABLE',
    'PRIMARY_PROMOTED',
  ];
  assert.deepEqual(
    codes.map((code) => stepOf({ ...EVENT, code })?.step),
    ['notice', 'fence', 'elect', 'promote', 'release', undefined],
  );
  assert.equal(stepOf(EVENT), undefined);
});

test('stepOf() copies the member names from an operator event into the failover step that the dashboard shows', () => {
  assert.deepEqual(stepOf({ ...EVENT, code: 'MEMBERS_FENCED', members: ['mysql-1', 'mysql-2'] }), {
    at: 1_767_225_600_123,
    step: 'fence',
    members: ['mysql-1', 'mysql-2'],
    text: 'Any text.',
  });
  assert.deepEqual(stepOf({ ...EVENT, code: 'PRIMARY_ELECTED' })?.members, ['mysql-1']);
});
