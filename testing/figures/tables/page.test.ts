import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rowOf } from '../../bench/results.ts';
import { onlyShown, withTables } from './page.ts';
import { figuresIn, merged, type MeasuredDrill } from './record.ts';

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
      rowOf('peak RSS', 'MB', [525], { what: '0.1 GB', values: [370] }),
      rowOf('failovers', 'count', [0]),
    ],
  },
].map((one) => ({ ...one, ...ORIGIN, rows: figuresIn(one.rows) }));

const KOA: MeasuredDrill = {
  commit: 'abc1234',
  machine: '2 cores',
  drill: 'koa-kill',
  runs: 3,
  requests: 12_000,
  failed: 0,
  failedOnVictim: 0,
  wrong: 0,
  writeGap: [519, 1200],
  slowestWrite: [700, 900],
  slowestRead: [170, 180],
  heal: [1100, 2000],
  passed: 3,
};
const FLEET = { ...ORIGIN, writeGapMs: 1234, aborts: 7 };
const ALL = {
  stack: { ...ORIGIN, startSeconds: 6.24, mebibytes: 1131.6, cpu: 0.293 },
  drills: [KOA],
  rates,
  fleet: { local: FLEET, kubernetes: FLEET },
};

const block = (args) => `<!-- measured ${args} -->\n| old |\n<!-- /measured -->\n`;
const render = (args) => withTables(block(args), ALL);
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
  assert.deepEqual(tableOf('durations,memory,list large'), [
    '| duration | with 0.1 GB | with 1 GB |',
    '| restore | 5.00 s | 14.0 s |',
    '| memory | with 0.1 GB | with 1 GB |',
    '| peak RSS | 370 MB | 525 MB |',
    '| measurement | result |',
    '| failovers | 0 |',
  ]);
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

test('the tables of the drills replace the text between the marker comments', () => {
  const lines = withTables(`before\n${block('drills')}after\n`, ALL).split('\n');
  assert.deepEqual(lines.slice(0, 2), ['before', '<!-- measured drills -->']);
  assert.deepEqual(lines.slice(-3), ['<!-- /measured -->', 'after', '']);
  assert.ok(!lines.includes('| old |'));
  for (const line of [
    `|${' --- |'.repeat(7)}`,
    '| koa-kill | 3 | 3 | 12,000 | 0 | 0 | 0 |',
    '| koa-kill, median | 519 ms | 700 ms | 170 ms | 1.10 s |',
    '| koa-kill, worst | 1.20 s | 900 ms | 180 ms | 2.00 s |',
    '<sub>Measured at abc1234 on 2 cores</sub>',
  ])
    assert.ok(lines.includes(line), line);
  assert.throws(() => withTables('no marks', ALL), /are missing. Restore them/);
});

test('the idle stack and the failovers with many connections have tables of their own', () => {
  assert.equal(tableOf('stack')[1], '| 6.2 s | 1132 MiB | 29% of a core |');
  assert.match(render('fleet'), /^\| local .* \| 1\.2 s \| 7 \| at abc1234 on 2 cores \|$/m);
});

test('a new drill result replaces only the earlier result of the same drill', () => {
  const all = { ...ALL, drills: [KOA, { ...KOA, drill: 'all-kill' }] };
  const { drills } = merged(all, [{ ...KOA, commit: 'def5678' }]);
  assert.deepEqual(
    drills.map(({ drill, commit }) => `${drill} ${commit}`),
    ['koa-kill def5678', 'all-kill abc1234'],
  );
});

test('the record keeps only the cases, rows and fields that the page shows', () => {
  const rows = [{ what: 'gateway', value: 150, unit: 'transactions/s', cpuUs: 300 }];
  assert.deepEqual(onlyShown(block('cpu reads'), rates), [{ name: 'reads', ...ORIGIN, rows }]);
});
