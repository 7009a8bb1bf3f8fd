import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Numbers } from './numbers.ts';

const gapsOf = (numbers: Numbers): unknown =>
  numbers.gaps.map(({ from, to, since }) => `${from}-${to} at ${since}`);

test('skipped sequence numbers are tracked as a gap, which closes as the missing numbers arrive', () => {
  const numbers = new Numbers();
  numbers.restart([], 0);
  numbers.arrived([1, 2, 6], 10);
  assert.deepEqual([numbers.last, gapsOf(numbers)], [6, ['3-5 at 10']]);
  numbers.arrived([4, 8], 20);
  assert.deepEqual([numbers.last, gapsOf(numbers)], [8, ['3-3 at 10', '5-5 at 10', '7-7 at 20']]);
  numbers.arrived([3, 5], 30);
  assert.deepEqual(gapsOf(numbers), ['7-7 at 20']);
});

test('after giveUp() is called for a range of missing sequence numbers, that range is no longer listed as a gap to poll for', () => {
  const numbers = new Numbers();
  numbers.restart([], 0);
  numbers.arrived([2, 4], 10);
  numbers.giveUp(numbers.gaps.slice(0, 1));
  assert.deepEqual(gapsOf(numbers), ['3-3 at 10']);
});

test('restart() forgets the earlier gaps in the sequence numbers, and tracks only the gaps between the numbers in its argument', () => {
  const numbers = new Numbers();
  numbers.arrived([2, 4], 10);
  numbers.restart([100, 102], 20);
  assert.deepEqual([numbers.last, gapsOf(numbers)], [102, ['101-101 at 20']]);
});
