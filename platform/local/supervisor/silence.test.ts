import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Silence } from './silence.ts';

/**
 * Polls every 250 ms.
 * @returns the time without a response at the last poll
 */
function pollFrom(silence: Silence, from: number, to: number): number {
  for (let now = from; now < to; now += 250) silence.poll(now);
  return silence.poll(to);
}

test("measures a process's unresponsive time from its latest response to a probe", () => {
  const silence = new Silence(0);
  silence.heard(100);
  assert.equal(pollFrom(silence, 250, 2000), 1900);
  silence.heard(1990);
  silence.heard(50);
  assert.equal(silence.poll(2000), 10, 'a response that is reported late changes nothing');
});

test('after the supervisor was suspended, it measures how long a process has been unresponsive from zero again', () => {
  const silence = new Silence(0);
  assert.equal(pollFrom(silence, 250, 1500), 1500);
  assert.equal(silence.poll(60_000), 0);
  assert.equal(pollFrom(silence, 60_250, 61_000), 1000);
});

test('an unresponsive process counts as frozen after a second with almost no CPU use', () => {
  const isFrozen = (...readings: readonly (readonly [now: number, usedMs: number])[]): boolean => {
    const silence = new Silence(0);
    return readings.map(([now, usedMs]) => silence.isFrozen(now, usedMs)).at(-1) === true;
  };
  assert.equal(isFrozen([0, 500], [500, 520], [1000, 530]), false);
  assert.equal(isFrozen([0, 500], [500, 510], [1000, 520]), true);
  assert.equal(isFrozen([0, 500], [900, 500]), false);
  assert.equal(isFrozen([0, 0], [500, 400], [1000, 800], [1500, 800], [2000, 800]), true);
});

test('an unresponsive process that is waiting for a CPU counts as starved, until its CPU time reaches a quarter of the probe timeout', () => {
  const silence = new Silence(0);
  assert.equal(silence.isStarved({ usedMs: 500, isRunnable: false }, 10_000), false);
  assert.equal(silence.isStarved({ usedMs: 2990, isRunnable: true }, 10_000), true);
  assert.equal(silence.isStarved({ usedMs: 3000, isRunnable: true }, 10_000), false);
});

test("delays in the supervisor's own polling do not add to a process's unresponsive time", () => {
  const silence = new Silence(0);
  assert.deepEqual(
    [700, 1400, 2100].map((now) => silence.poll(now)),
    [300, 600, 900],
  );
});
