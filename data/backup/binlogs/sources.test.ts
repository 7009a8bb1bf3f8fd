import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gtids, uuidOf } from '../../../operator/decide/fixtures.ts';
import type { OpenMember } from '../members/members.ts';
import { variantOf } from '../members/variant.ts';
import { sourcesFor } from './sources.ts';

const open = (name: string, more: Partial<OpenMember> = {}): OpenMember => ({
  member: { name, host: '127.0.0.1', port: 1 },
  uuid: name,
  role: 'replica',
  epoch: 1,
  executed: gtids('0:1-20'),
  purged: gtids(''),
  variant: '',
  settings: {},
  ...more,
});

const OWN = { uuid: uuidOf(0), number: 11, committedAt: 0, from: 0, to: 0, isOwn: true };

function sources(covered: string, ...members: readonly OpenMember[]): readonly string[] {
  const position = { covered: gtids(covered), variant: '', cuts: new Map([['origin', OWN]]) };
  return sourcesFor(position, members).map(({ member }) => member.name);
}

test('the backup has no binlog source if the next transaction to archive is only in the binlog of the member that wrote it as primary', () => {
  const members = [open('origin'), open('clone', { purged: gtids('0:1-11') })];
  assert.deepEqual(sources('0:1-10', ...members), []);
  assert.deepEqual(sources('0:1-10', ...members, open('next', { role: 'primary' })), ['next']);
  assert.deepEqual(sources('0:1-11', ...members), ['origin', 'clone']);
});

test('the backup reads binlogs from a former primary again once that member no longer has the transaction at which reading had to stop', () => {
  assert.deepEqual(sources('0:1-10', open('origin', { executed: gtids('0:1-10,1:1') })), [
    'origin',
  ]);
});

test('the backup does not read binlogs from a member whose data was changed with binary logging off', () => {
  const marks = { plain: '', held: 'held|a|||root set sql_log_bin', kept: 'none|a||new|' };
  const members = Object.entries(marks).map(([name, mark]) =>
    open(name, { variant: variantOf(mark, 'a') }),
  );
  assert.deepEqual(sources('0:1-10', ...members), ['plain']);
});
