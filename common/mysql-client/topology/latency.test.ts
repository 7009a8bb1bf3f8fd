import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Latency } from './latency.ts';

function graceAfter(...samples: readonly number[]): number {
  const latency = new Latency();
  for (const ms of samples) latency.record(ms);
  return latency.graceMs;
}

test('fast responses and a single stall do not extend timeouts', () => {
  assert.equal(graceAfter(5, 100, 90, 80), 0);
  assert.equal(graceAfter(5, 900, 60_000, 5), 0);
});

test('repeated slow responses extend timeouts, up to a limit', () => {
  assert.equal(graceAfter(300, 5, 900, 5, 400), 1600);
  assert.equal(graceAfter(5000, 5000, 5000), 8000);
});

test('timeouts that were extended for a slow member return to normal after 40 fast responses', () => {
  assert.equal(graceAfter(900, 900, 900, ...Array.from({ length: 40 }, () => 5)), 0);
});
