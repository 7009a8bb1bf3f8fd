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

test('the benchmark chart draws bars to scale, and shows only the default mode through the gateway', () => {
  const bars = peersChart(results).matchAll(/<rect x="200".* width="(\d+)".*\n<text.*>(.+)</g);
  assert.deepEqual(
    [...bars].map(([, width, label]) => `${label}: ${width} px`),
    ['100: 5 px', '2,100: 105 px'],
  );
});

test('the benchmark chart has a second section once the slow disk has been measured', () => {
  const slow = [1, 64].map((clients) => ({ name: `peers-insert-${clients}-slow-disk`, rows }));
  assert.doesNotMatch(peersChart(results), /2 ms added/);
  assert.match(peersChart([...results, ...slow]), /2 ms added to each sync.*Inserts, 64 clients/s);
});

test('drawing the benchmark chart throws if the results of a benchmark are missing', () => {
  assert.throws(() => peersChart(results.slice(0, 3)), /needs the results of peers-read-write/);
});
