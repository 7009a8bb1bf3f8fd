import assert from 'node:assert/strict';
import { test } from 'node:test';
import { member, primary } from '../decide/fixtures.ts';
import { ProxyPace } from './proxy-pace.ts';

const IDLE = [primary(0), member(1), member(2)];

function idlePace() {
  const pace = new ProxyPace();
  const rounds = Array.from({ length: 56 }, (_, round) => round * 250);
  return { pace, polledAt: rounds.filter((now) => pace.isDue(IDLE, false, now)) };
}

test('polls the proxies every two seconds after ten idle seconds', () => {
  assert.deepEqual(idlePace().polledAt.slice(-4), [9500, 9750, 11_750, 13_750]);
});

test('polls at once after a write, a hung commit or the loss of a member', () => {
  const written = [primary(0, { executed: '0:1-11' }), member(1), member(2)];
  assert.equal(idlePace().pace.isDue(IDLE, false, 14_000), false);
  assert.equal(idlePace().pace.isDue(written, false, 14_000), true);
  assert.equal(idlePace().pace.isDue(IDLE, true, 14_000), true);
  assert.equal(idlePace().pace.isDue(IDLE.slice(1), false, 14_000), true);
});
