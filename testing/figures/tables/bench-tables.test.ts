import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rowOf } from '../../bench/results.ts';
import { withRates } from './bench-tables.ts';

const ORIGIN = { options: '--pairs 1', commit: 'abc1234', machine: '2 cores' };
const beside = { what: 'proxy', values: [200], target: ['≥', 0.8] };
const rates = [
  {
    name: 'reads',
    rows: [
      { ...rowOf('gateway', 'transactions/s', [150], beside), cpuUs: 300, proxyCpuUs: 100 },
      rowOf('proxy', 'transactions/s', [200]),
    ],
  },
  { name: 'kill', rows: [rowOf('proxy', 'ms', [500])] },
  { name: 'api', rows: [rowOf('GET, web CPU', 'µs', [1200]), rowOf('GET, redis CPU', 'µs', [-2])] },
  {
    name: 'pause',
    rows: [rowOf('pause', 'ms', [100, 200, 400], { what: 'limit', values: [1000, 1000, 1000] })],
  },
  {
    name: 'large',
    rows: [
      rowOf('restore, 1 GB', 's', [14], { what: '0.1 GB', values: [5] }),
      rowOf('restore, CPU time', 's', [20], { what: '0.1 GB', values: [7] }),
      rowOf('restore, load average', 'count', [3], { what: '0.1 GB', values: [2] }),
      rowOf('peak RSS', 'MB', [525], { what: '0.1 GB', values: [370] }),
      rowOf('failovers', 'count', [0]),
    ],
  },
].map((one) => ({ ...one, ...ORIGIN }));

const render = (args) =>
  withRates(`<!-- measured ${args} -->\n| old |\n<!-- /measured -->\n`, { rates });
const tableOf = (args) => render(args).match(/^\| (?!---).*/gm);

test("throughput and CPU time are rendered as separate tables, without the benchmark's pass threshold", () => {
  assert.deepEqual(tableOf('throughput reads'), [
    '| transactions per second | `reads` |',
    '| gateway | 150 |',
    '| proxy | 200 |',
  ]);
  assert.deepEqual(tableOf('cpu reads kill'), [
    '| total CPU µs per transaction | `reads` | `kill` |',
    '| gateway | 300 |  |',
  ]);
  assert.deepEqual(tableOf('proxy-cpu reads'), [
    '| proxy CPU µs per transaction | `reads` |',
    '| gateway | 100 |',
  ]);
});

test('a benchmark table in the "list" layout shows the lowest and highest result, but not the pass threshold', () => {
  assert.deepEqual(tableOf('list pause'), [
    '| measurement | result | lowest | highest |',
    '| pause | 200 ms | 100 ms | 400 ms |',
  ]);
});

test('a benchmark table in the "list" layout shows a measurement only once, even if it is also the baseline of another measurement', () => {
  assert.deepEqual(tableOf('list reads'), [
    '| measurement | result |',
    '| gateway | 150 transactions/s |',
    '| proxy | 200 transactions/s |',
  ]);
});

test('a benchmark with two database sizes gets separate tables for durations, memory and other results', () => {
  assert.deepEqual(tableOf('durations large'), [
    '| duration | with 0.1 GB | with 1 GB |',
    '| restore | 5.00 s | 14.0 s |',
  ]);
  assert.deepEqual(tableOf('memory large'), [
    '| memory | with 0.1 GB | with 1 GB |',
    '| peak RSS | 370 MB | 525 MB |',
  ]);
  assert.deepEqual(tableOf('list large'), ['| measurement | result |', '| failovers | 0 |']);
});

test('the list layout omits empty columns, and shows the options, commit and hardware', () => {
  assert.deepEqual(tableOf('list kill'), ['| measurement | result |', '| proxy | 500 ms |']);
  assert.match(render('list kill'), /`--pairs 1` at abc1234 on 2 cores/);
});

test('the "costs" table has a line for each request type and a column for each tier\'s CPU time', () => {
  assert.deepEqual(tableOf('costs api'), [
    '| request | web CPU | redis CPU |',
    '| GET | 1,200 | 0 |',
  ]);
});

test('renders no table for a case without results, and rejects an unknown layout', () => {
  assert.equal(tableOf('list other'), null);
  assert.throws(() => render('pie kill'), /Unknown layout "pie"/);
});
