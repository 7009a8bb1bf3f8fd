import assert from 'node:assert/strict';
import { test } from 'node:test';
import { member, primary } from '../decide/fixtures.ts';
import { Rest } from './pace.ts';

const IDLE = [primary(0), member(1), member(2)];

function resting() {
  const rest = new Rest();
  for (const now of [0, 10_000]) rest.isReached(IDLE, false, now);
  return rest;
}

test('a healthy cluster is at rest after ten seconds without a transaction', () => {
  const rest = new Rest();
  assert.deepEqual(
    [0, 9999, 10_000].map((now) => rest.isReached(IDLE, false, now)),
    [false, false, true],
  );
});

const written = { executed: '0:1-11', received: '0:1-11' };
for (const [what, members, isSuspect] of [
  ['a write', [primary(0, written), member(1, written), member(2, written)], false],
  ['a waiting commit', [primary(0, { waiting: 1 }), member(1), member(2)], false],
  ['a replica that is ahead', [primary(0), member(1, written), member(2)], false],
  [
    'a missing heartbeat',
    [primary(0), member(1, { receiver: { heardMs: 1000 } }), member(2)],
    false,
  ],
  [
    'a silent member',
    [primary(0), { ...member(1), contact: { kind: 'silent', forMs: 900 } }, member(2)],
    false,
  ],
  ['a slow statement', IDLE, true],
] as const) {
  test(`${what} ends the rest at once`, () => {
    assert.equal(resting().isReached(IDLE, false, 10_250), true);
    assert.equal(resting().isReached(members, isSuspect, 10_250), false);
  });
}
