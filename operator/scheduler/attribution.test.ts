import assert from 'node:assert/strict';
import { test } from 'node:test';
import { committedBy, type EventCommit } from './attribution.ts';
import { keyOf } from './events.ts';

const COMMIT: EventCommit = { at: 100.5, serverId: 1, table: 'Account' };

const createdAt = new Map([[keyOf({ schema: 'bank', name: 'job' }), 100.2]]);

const judge = (body: string, commit: Partial<EventCommit> = {}, completeSince = 50) =>
  committedBy(
    { schema: 'bank', name: 'job', dueAt: 100, body, notOn: 2 },
    { commits: [{ ...COMMIT, ...commit }], createdAt, completeSince },
    ['pay', 'open accounts'],
  );

test('attributes a commit to an event that names its table', () => {
  assert.equal(judge('UPDATE bank.`account` SET n = 1'), 'changes');
  assert.equal(judge('UPDATE `a``b` SET n = 1', { table: 'a`b' }), 'changes');
  assert.equal(judge('UPDATE account_log SET n = 1'), 'nothing');
});

test('attributes any commit to an event that uses a routine, a view or dynamic SQL', () => {
  assert.equal(judge('CALL pay()'), 'changes');
  assert.equal(judge('DELETE FROM `open accounts`'), 'changes');
  assert.equal(judge('BEGIN PREPARE s FROM @sql; execute s; END'), 'changes');
});

test('attributes a logged statement to any event', () => {
  assert.equal(judge('TRUNCATE t', { table: undefined }), 'changes');
});

test('ignores commits from before the event existed, and those of a member that did not run the event', () => {
  assert.equal(judge('CALL pay()', { at: 100.1 }), 'nothing');
  assert.equal(judge('CALL pay()', { serverId: 2 }), 'nothing');
});

test('draws no conclusion from binary logs that begin after the due time', () => {
  assert.equal(judge('DELETE FROM t', {}, 100.3), 'unknown');
});
