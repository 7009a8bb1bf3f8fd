import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide } from '../decide.ts';
import { closed, cluster, fenced, gone, gtids, member, primary, type Sketch } from '../fixtures.ts';
import { whyNotWipe } from '../repair/wipe.ts';
import { chooseWinner } from './election.ts';
import { followersOf } from './followers.ts';
import { planHandOver, seriesModel, whyNotSwitchTo } from './series.ts';

const OLD = { version: '8.4.2' };

test('if two failover candidates have the same transactions, the one on the same MySQL release series as the old primary is elected', () => {
  const members = [fenced(1, OLD), fenced(2)];
  const winner = (last: Sketch, order = members): unknown => {
    const model = seriesModel([gone(0, last), ...members], undefined);
    const election = chooseWinner(order, { model });
    return election.kind === 'elected' && election.member;
  };
  assert.equal(winner(OLD, members.toReversed()), 'mysql-1');
  assert.equal(winner({}), 'mysql-2');
});

for (const [name, last, observed, expected] of [
  ['an older primary', gone(0, OLD), {}, { kind: 'wait' }],
  ['an outdated primary', gone(0, { unknown: true }), { outdated: ['mysql-0'] }, { kind: 'wait' }],
  ['no upgrade', gone(0, { unknown: true }), {}, { kind: 'failover' }],
  ['a minute gone', gone(0, OLD), { coldStartMs: 60_000 }, { kind: 'failover' }],
  ['the primary back', closed(0, OLD), {}, { kind: 'failover', awaited: 'mysql-0' }],
] as const)
  test(`after all members restart, the operator decides "${expected.kind}" (case: ${name})`, () => {
    const observation = cluster([last, closed(1), closed(2)], { coldStartMs: 0, ...observed });
    assert.partialDeepStrictEqual(decide(observation), expected);
  });

test('a switchover to a named member prefers candidates on the same MySQL release series as that member', () => {
  const members = [primary(0, OLD), member(1), member(2)];
  assert.equal(seriesModel(members, 'mysql-2')?.name, 'mysql-2');
});

test('a member with more transactions wins the election regardless of its MySQL release series', () => {
  const members = [fenced(1, OLD), fenced(2, { executed: '0:1-11' })];
  assert.partialDeepStrictEqual(chooseWinner(members, { model: gone(0, OLD) }), {
    member: 'mysql-2',
  });
});

for (const [name, sketch, expected] of [
  ['lacks a transaction', {}, { kind: 'relay', member: 'mysql-1' }],
  ['has not applied it yet', { received: '0:1-11' }, { kind: 'wait', member: 'mysql-1' }],
  ['has lost for another reason', { executed: '0:1-11' }, { kind: 'none' }],
  ['cannot apply', { applier: { error: 'broken' } }, { kind: 'none' }],
  ['has an errant transaction', { executed: '0:1-10,1:1' }, { kind: 'none' }],
  ['is marked as errant', { isMarkedErrant: true }, { kind: 'none' }],
  ['does not count', { promise: -2 }, { kind: 'none' }],
  ['needs purged binary logs', { executed: '0:1-2' }, { kind: 'none' }],
] as const)
  test(`planHandOver() returns "${expected.kind}" if an upgraded member is elected and the member that is not yet upgraded ${name}`, () => {
    const winner = fenced(2, { executed: '0:1-11', purged: '0:1-5' });
    const members = [fenced(1, { ...OLD, ...sketch }), winner];
    assert.deepEqual(planHandOver(winner, members, gone(0, OLD)), expected);
  });

test('if the elected member runs an older MySQL series than the failed primary, the primary role is passed on to an upgraded member', () => {
  const winner = fenced(0, { ...OLD, executed: '0:1-11' });
  assert.deepEqual(planHandOver(winner, [winner, fenced(2)], gone(1)), {
    kind: 'relay',
    member: 'mysql-2',
  });
});

test("the elected member keeps the primary role if it runs the same MySQL series as the failed primary, or if the failed primary's version is unknown", () => {
  const winner = fenced(2, { executed: '0:1-11' });
  const none = { kind: 'none' };
  assert.deepEqual(planHandOver(winner, [fenced(1), winner], gone(0, { version: '9.7.1' })), none);
  assert.deepEqual(
    planHandOver(winner, [fenced(1, OLD), winner], gone(0, { unknown: true })),
    none,
  );
});

test('a member with an older MySQL version than the new primary is attached as a replica only if no upgraded replica is available', () => {
  const old = fenced(0, OLD);
  const next = fenced(1);
  const other = fenced(2);
  const followers = (...known: (typeof old)[]): readonly string[] =>
    followersOf(known, { primary: next, needed: 1, known }).map(({ name }) => name);
  assert.deepEqual(followers(old, next, other), ['mysql-2']);
  assert.deepEqual(followers(old, next), ['mysql-0']);
});

test('a switchover to a member with a newer MySQL series requires an upgraded replica, and a switchover to an older series is refused', () => {
  const source = primary(0, OLD);
  const next = member(2);
  assert.equal(whyNotSwitchTo(next, source, [source, member(1), next]), undefined);
  assert.equal(
    whyNotSwitchTo(next, source, [source, member(1, OLD), next]),
    'mysql-2 runs MySQL 9.7, and only older members could replicate from it',
  );
  assert.equal(
    whyNotSwitchTo(member(1, OLD), primary(0), [primary(0), member(1, OLD), next]),
    'mysql-1 runs MySQL 8.4, and the primary MySQL 9.7: a downgrade is not supported',
  );
});

test("a member's data is not wiped for cloning if no other member runs the same MySQL release series, which CLONE requires of a donor", () => {
  const reason = (victim: Sketch): string | undefined =>
    whyNotWipe({
      members: [primary(0, OLD), member(1, OLD), closed(2, victim)],
      victim: 'mysql-2',
      primary: 'mysql-0',
      primarySet: gtids('0:1-10'),
    });
  assert.equal(reason(OLD), undefined);
  assert.match(reason({}) ?? '', /^no other reachable member runs MySQL 9\.7, and CLONE/);
});
