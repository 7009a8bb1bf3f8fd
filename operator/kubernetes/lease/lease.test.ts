import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  acting,
  givenBack,
  heard,
  isRelieved,
  heldByAnother,
  holds,
  mayEndSessions,
  nextStep,
  renewed,
  seen,
  unseen,
  type LeaseState,
} from './lease.ts';

const ours = (version: string) => ({ holder: 'a', version });
const theirs = (version: string) => ({ holder: 'b', version });
const standing = (now = 0): LeaseState => seen(unseen('a', now), theirs('1'), now);
const holding = (sentAt = 0): LeaseState => renewed(unseen('a', 0), ours('1'), sentAt);

test('an operator considers itself the lease holder for two seconds after sending a renewal', () => {
  const state = renewed(unseen('a', 0), ours('1'), 1000);
  assert.deepEqual(
    [1000, 2999, 3000].map((now) => holds(state, now)),
    [true, true, false],
  );
});

test('a standby operator considers the Lease expired three seconds after it last saw the Lease change', () => {
  const first = seen(unseen('a', 0), theirs('1'), 500);
  const unchanged = seen(first, theirs('1'), 3000);
  const changed = seen(first, theirs('2'), 3000);
  assert.deepEqual(
    [
      heldByAnother(unchanged, 3499),
      heldByAnother(unchanged, 3500),
      heldByAnother(changed, 5999),
      heldByAnother(changed, 6000),
    ],
    [true, false, true, false],
  );
});

test('a newly started operator waits three seconds before it takes a lease that names another holder', () => {
  const state = { ...standing(0), seenAt: 2999 };
  assert.equal(nextStep(state, 2999), 'wait');
  assert.equal(nextStep({ ...state, seenAt: 3000 }, 3000), 'take');
});

test('the operator that holds the Lease renews it every 500 ms, and a standby operator polls it only when a renewal is overdue', () => {
  assert.deepEqual(
    [599, 600].map((now) => nextStep(standing(0), now)),
    ['wait', 'poll'],
  );
  assert.deepEqual(
    [849, 850].map((now) => nextStep(seen(standing(0), theirs('1'), 600), now)),
    ['wait', 'poll'],
  );
  assert.deepEqual(
    [499, 500].map((now) => nextStep(acting(holding(0), 'acts', 0), now)),
    ['wait', 'renew'],
  );
});

const stepAt = (state: LeaseState, now: number) => nextStep({ ...state, seenAt: now }, now);

test('a holder that reports that it is active keeps the Lease without a renewal, for at most 15 s', () => {
  const late = heard(standing(0), 'b', 5000);
  assert.deepEqual([stepAt(late, 7999), stepAt(late, 8000)], ['wait', 'take']);
  const cutOff = heard(standing(0), 'b', 14_900);
  assert.deepEqual([stepAt(cutOff, 14_999), stepAt(cutOff, 15_000)], ['wait', 'take']);
  assert.equal(stepAt(heard(standing(0), 'c', 2900), 3000), 'take');
});

test('after an outage of the API server, an active holder gets another term, and a silent one does not', () => {
  const returned = (state: LeaseState) => nextStep(seen(state, theirs('1'), 60_000), 60_000);
  assert.deepEqual(
    [returned(heard(standing(0), 'b', 59_900)), returned(standing(0))],
    ['wait', 'take'],
  );
});

test('a standby idles until the holder has been silent for 800 ms, or releases the Lease', () => {
  assert.deepEqual(
    [
      isRelieved(standing(0), 799),
      isRelieved(standing(0), 800),
      isRelieved(heard(standing(0), 'b', 700), 1499),
      isRelieved(seen(standing(0), { holder: '', version: '2' }, 100), 100),
      isRelieved(holding(0), 100),
    ],
    [true, false, true, false, false],
  );
});

test('a holder without the locks renews too seldom for a standby to stay idle', () => {
  const idle = acting(holding(0), 'stands by', 0);
  assert.deepEqual([nextStep(idle, 999), nextStep(idle, 1000)], ['wait', 'renew']);
});

test('when the Lease has no holder, the active operator takes it at once, but a standby operator waits briefly', () => {
  const free = seen(unseen('a', 0), { holder: '', version: '2' }, 100);
  assert.deepEqual(
    [nextStep(free, 101), nextStep({ ...free, seenAt: 400 }, 400)],
    ['wait', 'take'],
  );
  assert.equal(nextStep(acting(free, 'acts', 101), 101), 'take');
});

test('an operator releases the Kubernetes Lease after five seconds if it cannot get the leader election locks in MySQL', () => {
  const idle = acting(holding(0), 'stands by', 0);
  assert.equal(nextStep(renewed(idle, ours('2'), 4900), 5000), 'give back');
  const rested = { ...givenBack(idle, { holder: '', version: '3' }, 5000), seenAt: 6499 };
  assert.deepEqual(
    [nextStep(rested, 6499), nextStep({ ...rested, seenAt: 6500 }, 6500)],
    ['wait', 'take'],
  );
});

test('an operator that was frozen while holding the lease retakes the lease only if no other operator has taken it', () => {
  const slept = acting(holding(0), 'acts', 0);
  assert.equal(holds(slept, 60_000), false);
  assert.equal(nextStep(slept, 60_000), 'poll');
  assert.equal(nextStep(seen(slept, theirs('9'), 60_000), 60_001), 'wait');
  assert.equal(nextStep(seen(slept, ours('1'), 60_000), 60_001), 'take');
});

test("an operator is allowed to kill another operator's MySQL sessions only between acquiring the Lease and becoming active", () => {
  assert.equal(mayEndSessions(holding(0), 100), true);
  assert.equal(mayEndSessions(acting(holding(0), 'acts', 50), 100), false);
  const lostItsLocks = acting(acting(holding(0), 'acts', 50), 'stands by', 60);
  assert.equal(mayEndSessions(lostItsLocks, 100), false);
  assert.equal(mayEndSessions(renewed(lostItsLocks, ours('2'), 90), 100), false);
  const retaken = renewed(
    givenBack(lostItsLocks, { holder: '', version: '3' }, 200),
    ours('4'),
    2000,
  );
  assert.equal(mayEndSessions(retaken, 2001), true);
  assert.equal(mayEndSessions(standing(0), 100), false);
});
