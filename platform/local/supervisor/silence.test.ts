import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Silence } from './silence.ts';

/** Looks every 250 ms. @returns the silence at the last look */
function lookFrom(silence: Silence, from: number, to: number): number {
  for (let now = from; now < to; now += 250) silence.look(now);
  return silence.look(to);
}

test('silence grows from the last answer on', () => {
  const silence = new Silence(0);
  silence.heard(100);
  assert.equal(lookFrom(silence, 250, 2000), 1900);
  silence.heard(1990);
  silence.heard(50);
  assert.equal(silence.look(2000), 10, 'an answer that is reported late changes nothing');
});

test('an observer that slept counts from when it woke up', () => {
  const silence = new Silence(0);
  assert.equal(lookFrom(silence, 250, 1500), 1500);
  assert.equal(silence.look(60_000), 0);
  assert.equal(lookFrom(silence, 60_250, 61_000), 1000);
});

test('a silent process is frozen when it used hardly any processor time for a second', () => {
  const isFrozen = (...readings: readonly (readonly [now: number, usedMs: number])[]): boolean => {
    const silence = new Silence(0);
    return readings.map(([now, usedMs]) => silence.isFrozen(now, usedMs)).at(-1) === true;
  };
  assert.equal(isFrozen([0, 500], [500, 520], [1000, 530]), false);
  assert.equal(isFrozen([0, 500], [500, 510], [1000, 520]), true);
  assert.equal(isFrozen([0, 500], [900, 500]), false);
  assert.equal(isFrozen([0, 0], [500, 400], [1000, 800], [1500, 800], [2000, 800]), true);
});

test('a process that waits for a CPU is starved until it has had a quarter of its limit', () => {
  const silence = new Silence(0);
  assert.equal(silence.isStarved({ usedMs: 500, isRunnable: false }, 10_000), false);
  assert.equal(silence.isStarved({ usedMs: 2990, isRunnable: true }, 10_000), true);
  assert.equal(silence.isStarved({ usedMs: 3000, isRunnable: true }, 10_000), false);
});

test("the observer's own delays do not count as silence", () => {
  const silence = new Silence(0);
  assert.deepEqual(
    [700, 1400, 2100].map((now) => silence.look(now)),
    [300, 600, 900],
  );
});
