import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rowOf } from '../results.ts';
import { peersChart } from './chart.ts';

const rows = [
  rowOf('holdfast, synced, direct', 'ms', [9000]),
  rowOf('Group Replication + Router', 'ms', [2100]),
  rowOf('holdfast, received', 'ms', [700]),
  rowOf('holdfast, synced', 'ms', [100]),
];
const results = ['kill', 'insert-1', 'insert-32', 'read-write'].map((name) => ({
  name: `peers-${name}`,
  rows,
}));

test('the benchmark chart draws bars to scale, and omits results that bypass the gateway', () => {
  const bars = peersChart(results).matchAll(/<rect x="200".* width="(\d+)".*\n<text.*>(.+)</g);
  assert.deepEqual(
    [...bars].map(([, width, label]) => `${label}: ${width} px`),
    ['100: 5 px', '700: 35 px', '2,100: 105 px'],
  );
});

test('drawing the benchmark chart throws if the results of a benchmark are missing', () => {
  assert.throws(() => peersChart(results.slice(0, 3)), /needs the results of peers-read-write/);
});
