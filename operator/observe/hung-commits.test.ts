import assert from 'node:assert/strict';
import { test } from 'node:test';
import { member } from '../decide/fixtures.ts';
import { HungCommits } from './hung-commits.ts';

const hung = (executed: string, waiting = 1) => member(0, { executed, waiting });
const at = (now: number, replica = member(1)) => ({ now, replicas: [replica.status] });
const DISCONNECTED = member(1, { receiver: { state: 'connecting' } });

test('commits count as hung while sessions wait in a commit and no transaction finishes', () => {
  const commits = new HungCommits();
  assert.equal(commits.lastingMs(hung('0:1-5'), at(1000)), 0);
  assert.equal(commits.lastingMs(hung('0:1-5'), at(1400)), 400);
  assert.equal(commits.lastingMs(hung('0:1-6'), at(1600)), 0, 'one was finished');
  assert.equal(commits.lastingMs(hung('0:1-6', 0), at(2000)), 0, 'nobody waits');
  assert.equal(commits.lastingMs(hung('0:1-6'), at(2300)), 300);
  commits.forget();
  assert.equal(commits.lastingMs(hung('0:1-6'), at(2600)), 0, 'nobody has looked meanwhile');
  assert.equal(
    commits.lastingMs({ ...hung('0:1-6'), name: 'mysql-1' }, at(2900)),
    0,
    'another one',
  );
});

test('a large transaction that is being sent to a replica is not a hung commit', () => {
  const commits = new HungCommits();
  const sending = member(0, { waiting: 2, sending: true });
  assert.equal(commits.lastingMs(sending, at(1000)), 0);
  assert.equal(commits.lastingMs(sending, at(9000)), 0);
  assert.equal(commits.lastingMs(hung('0:1-10'), at(9400)), 400, 'it was sent');
  assert.equal(commits.lastingMs(sending, at(9900, DISCONNECTED)), 900, 'no replica receives it');
});

test('a commit does not count as hung while a replica is syncing the transaction to the relay log', () => {
  const commits = new HungCommits();
  const waiting = member(0, { waiting: 1, awaitsAcknowledgment: true });
  const syncing = (queueingMs: number) => member(1, { receiver: { queueingMs } });
  assert.equal(commits.lastingMs(waiting, at(1000, syncing(0))), 0);
  assert.equal(commits.lastingMs(waiting, at(9000, syncing(8000))), 0);
  assert.equal(commits.lastingMs(waiting, at(70_000, syncing(69_000))), 61_000, 'it is stuck');
});

test('a commit whose acknowledgment was lost counts as hung, even while the replica receives later transactions', () => {
  const commits = new HungCommits();
  const primary = (waiting: number) =>
    member(0, { executed: '0:1-10', waiting, awaitsAcknowledgment: true });
  const receiving = (received: string) => member(1, { received, receiver: { queueingMs: 20 } });
  assert.equal(commits.lastingMs(primary(5), at(1000, receiving('0:1-11'))), 0);
  assert.equal(commits.lastingMs(primary(20), at(2000, receiving('0:1-14'))), 0);
  assert.equal(commits.lastingMs(primary(90), at(5000, receiving('0:1-80'))), 3000);
});

const writing = (binlogBytes: number, syncs = 0, awaitsAcknowledgment = false) =>
  member(0, { waiting: 1, disk: { binlogBytes, syncs }, awaitsAcknowledgment });

test('a commit of 200 MB gets 20 s to sync the binary log before it counts as hung', () => {
  const commits = new HungCommits();
  assert.equal(commits.lastingMs(writing(5e9), at(1000)), 0);
  assert.equal(commits.lastingMs(writing(5.1e9), at(1500)), 0);
  assert.equal(commits.lastingMs(writing(5.2e9), at(2000)), 0);
  assert.equal(commits.lastingMs(writing(5.2e9), at(21_000)), 0);
  assert.equal(commits.lastingMs(writing(5.2e9), at(24_000)), 3000);
});

test('earlier large commits do not extend how long a later commit may sync before it counts as hung', () => {
  const commits = new HungCommits();
  const idle = (binlogBytes: number) => member(0, { disk: { binlogBytes, syncs: 0 } });
  commits.lastingMs(idle(0), at(1000));
  for (const now of [2000, 3000, 4000]) commits.lastingMs(idle(2e8), at(now));
  assert.equal(commits.lastingMs(writing(2e8), at(6000)), 2000);
});

test('a slow commit is not considered hung while InnoDB keeps syncing, unless the commit awaits a replica or the disk is full', () => {
  const commits = new HungCommits();
  commits.lastingMs(writing(0, 1), at(1000));
  assert.equal(commits.lastingMs(writing(0, 2), at(5000)), 0);
  assert.equal(commits.lastingMs(writing(0, 3, true), at(7000)), 2000);
  const full = member(0, { waiting: 1, disk: { binlogBytes: 0, syncs: 4 }, isDiskFull: true });
  assert.equal(commits.lastingMs(full, at(8000)), 3000, 'InnoDB still syncs on a full disk');
});

test('syncs of other files excuse a waiting commit for only 15 s', () => {
  const commits = new HungCommits();
  for (let second = 0; second < 20; second += 1)
    commits.lastingMs(writing(0, second), at(second * 1000));
  assert.equal(commits.lastingMs(writing(0, 20), at(20_000)), 5000);
  assert.equal(commits.waitingMs(20_000), 20_000);
});
