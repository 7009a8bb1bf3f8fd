import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differencesOf, type Contents } from './members.ts';

const FIRST: Contents = {
  name: 'mysql-0',
  executed: 'u:1-9',
  checksums: { 'holdfast_operator.epoch': '11', 'holdfast.property': '12' },
};

test('differencesOf reports members whose GTID sets or table checksums differ, and nothing for identical members', () => {
  assert.deepEqual(differencesOf([FIRST, { ...FIRST, name: 'mysql-1' }]), []);
  const late = { ...FIRST, name: 'mysql-1', executed: 'u:1-8' };
  const other = { ...FIRST, name: 'mysql-2', checksums: { 'holdfast.property': '13' } };
  assert.deepEqual(differencesOf([FIRST, late, other]), [
    'mysql-1 has the executed GTID set u:1-8, but mysql-0 has u:1-9.',
    'holdfast_operator.epoch differs between mysql-0 and mysql-2.',
    'holdfast.property differs between mysql-0 and mysql-2.',
  ]);
});
