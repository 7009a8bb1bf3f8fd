import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gtids, uuidOf } from '../operator/decide/fixtures.ts';
import type { OpenMember } from './members.ts';
import { sourcesFor } from './sources.ts';
import { variantOf } from './variant.ts';

const open = (name: string, more: Partial<OpenMember> = {}): OpenMember => ({
  member: { name, host: '127.0.0.1', port: 1 },
  uuid: name,
  role: 'replica',
  epoch: 1,
  executed: gtids('0:1-20'),
  purged: gtids(''),
  variant: '',
  ...more,
});

const OWN = { uuid: uuidOf(0), number: 11, committedAt: 0, from: 0, to: 0, isOwn: true };

function sources(covered: string, ...members: readonly OpenMember[]): readonly string[] {
  const position = { covered: gtids(covered), variant: '', cuts: new Map([['origin', OWN]]) };
  return sourcesFor(position, members).map(({ member }) => member.name);
}

test("finds no source for a transaction that is only in its originating member's binlog", () => {
  const members = [open('origin'), open('clone', { purged: gtids('0:1-11') })];
  assert.deepEqual(sources('0:1-10', ...members), []);
  assert.deepEqual(sources('0:1-10', ...members, open('next', { role: 'primary' })), ['next']);
  assert.deepEqual(sources('0:1-11', ...members), ['origin', 'clone']);
});

test('a member becomes a source again once it lacks the transaction that ended its stream', () => {
  assert.deepEqual(sources('0:1-10', open('origin', { executed: gtids('0:1-10,1:1') })), [
    'origin',
  ]);
});

test('does not stream from a member with unlogged changes', () => {
  const marks = { plain: '', held: 'held|a|||root set sql_log_bin', kept: 'none|a||new|' };
  const members = Object.entries(marks).map(([name, mark]) =>
    open(name, { variant: variantOf(mark, 'a') }),
  );
  assert.deepEqual(sources('0:1-10', ...members), ['plain']);
});
