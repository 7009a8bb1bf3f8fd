import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Numbers } from './numbers.ts';

const gapsOf = (numbers: Numbers): unknown =>
  numbers.gaps.map(({ from, to, since }) => `${from}-${to} at ${since}`);

test('skipped sequence numbers form a gap, which closes as they arrive', () => {
  const numbers = new Numbers();
  numbers.restart([], 0);
  numbers.arrived([1, 2, 6], 10);
  assert.deepEqual([numbers.last, gapsOf(numbers)], [6, ['3-5 at 10']]);
  numbers.arrived([4, 8], 20);
  assert.deepEqual([numbers.last, gapsOf(numbers)], [8, ['3-3 at 10', '5-5 at 10', '7-7 at 20']]);
  numbers.arrived([3, 5], 30);
  assert.deepEqual(gapsOf(numbers), ['7-7 at 20']);
});

test("giveUp() removes a gap in the change feed's sequence numbers, so that it is no longer polled", () => {
  const numbers = new Numbers();
  numbers.restart([], 0);
  numbers.arrived([2, 4], 10);
  numbers.giveUp(numbers.gaps.slice(0, 1));
  assert.deepEqual(gapsOf(numbers), ['3-3 at 10']);
});

test('restart() drops old sequence gaps, and tracks only gaps after the first number passed to it', () => {
  const numbers = new Numbers();
  numbers.arrived([2, 4], 10);
  numbers.restart([100, 102], 20);
  assert.deepEqual([numbers.last, gapsOf(numbers)], [102, ['101-101 at 20']]);
});
