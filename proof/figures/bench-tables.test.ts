import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rowOf } from '../bench/results.ts';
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
].map((one) => ({ ...one, ...ORIGIN }));

const render = (args) =>
  withRates(`<!-- measured ${args} -->\n| old |\n<!-- /measured -->\n`, { rates });
const tableOf = (args) => render(args).match(/^\| (?!---).*/gm);

test('the matrix layout has a column for each case, and shows a missed target', () => {
  assert.deepEqual(tableOf('matrix reads kill'), [
    '|  | `reads` | `kill` |',
    '| gateway | 150/s (300; 100) |  |',
    '| proxy | 200/s | 500 ms |',
    '| *gateway ÷ proxy* | 0.75, ≥ 0.8: missed |  |',
  ]);
});

test('the list layout omits empty columns, and shows the options, commit and hardware', () => {
  assert.deepEqual(tableOf('list kill'), ['| result |', '| proxy: 500 ms |']);
  assert.match(render('list kill'), /`--pairs 1` at abc1234 on 2 cores/);
});

test('the costs layout has a line for each workload', () => {
  assert.deepEqual(tableOf('costs api'), [
    '| request | web CPU | redis CPU |',
    '| GET | 1,200 | 0 |',
  ]);
});

test('renders no table for a case without results, and rejects an unknown layout', () => {
  assert.equal(tableOf('list other'), null);
  assert.throws(() => render('pie kill'), /Unknown layout "pie"/);
});
