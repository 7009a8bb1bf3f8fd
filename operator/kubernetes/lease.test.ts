import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  acting,
  givenBack,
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

test('a lease is held for two seconds after its renewal was sent', () => {
  const state = renewed(unseen('a', 0), ours('1'), 1000);
  assert.deepEqual(
    [1000, 2999, 3000].map((now) => holds(state, now)),
    [true, true, false],
  );
});

test("another operator's lease expires three seconds after its last change", () => {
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

test('the holder renews the lease every 500 ms, and a standby reads it every 250 ms', () => {
  assert.deepEqual(
    [249, 250].map((now) => nextStep(standing(0), now)),
    ['wait', 'look'],
  );
  assert.deepEqual(
    [499, 500].map((now) => nextStep(acting(holding(0), 'acts', 0), now)),
    ['wait', 'renew'],
  );
});

test('a standby waits briefly before taking a free lease, but the active operator does not', () => {
  const free = seen(unseen('a', 0), { holder: '', version: '2' }, 100);
  assert.deepEqual(
    [nextStep(free, 101), nextStep({ ...free, seenAt: 400 }, 400)],
    ['wait', 'take'],
  );
  assert.equal(nextStep(acting(free, 'acts', 101), 101), 'take');
});

test('a lease holder that cannot get the leader election locks in MySQL releases the lease after five seconds', () => {
  const idle = acting(holding(0), 'stands by', 0);
  assert.equal(nextStep(renewed(idle, ours('2'), 4900), 5000), 'give back');
  const rested = { ...givenBack(idle, { holder: '', version: '3' }, 5000), seenAt: 6499 };
  assert.deepEqual(
    [nextStep(rested, 6499), nextStep({ ...rested, seenAt: 6500 }, 6500)],
    ['wait', 'take'],
  );
});

test('a holder that was frozen retakes the lease only if no other operator has taken it', () => {
  const slept = acting(holding(0), 'acts', 0);
  assert.equal(holds(slept, 60_000), false);
  assert.equal(nextStep(slept, 60_000), 'look');
  assert.equal(nextStep(seen(slept, theirs('9'), 60_000), 60_001), 'wait');
  assert.equal(nextStep(seen(slept, ours('1'), 60_000), 60_001), 'take');
});

test("a lease holder may kill another operator's MySQL sessions only if it has not been the active operator since it took the lease", () => {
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
