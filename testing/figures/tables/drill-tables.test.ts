import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rowOf } from '../../bench/results.ts';
import { withPromises, withTables } from './drill-tables.ts';
import { merged, type MeasuredDrill } from './record.ts';

const CIRCUMSTANCES = {
  date: '2026-12-17',
  commit: 'abc1234',
  machine: '2 cores (X), 24 GiB',
  load: 3,
};
const STACK = {
  ...CIRCUMSTANCES,
  startSeconds: 6.24,
  mebibytes: 1131.6,
  cpu: 0.293,
};
const KOA: MeasuredDrill = {
  ...CIRCUMSTANCES,
  target: 'local',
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

test('the generated tables replace the text between the marker comments', () => {
  const before = 'before\n<!-- measured -->\nold\n<!-- /measured -->\nafter\n';
  const lines = withTables(before, { stack: STACK, drills: [KOA] }).split('\n');
  assert.deepEqual(
    [lines.slice(0, 2), lines.slice(-3)],
    [
      ['before', '<!-- measured -->'],
      ['<!-- /measured -->', 'after', ''],
    ],
  );
  assert.ok(!lines.includes('old'));
  for (const line of [
    '| 6.2 s | 1132 MiB | 29% of a core |',
    `|${' --- |'.repeat(7)}`,
    '| koa-kill | 3 | 3 | 12,000 | 0 | 0 | 0 |',
    '| koa-kill, median | 519 ms | 700 ms | 170 ms | 1.10 s |',
    '| koa-kill, worst | 1.20 s | 900 ms | 180 ms | 2.00 s |',
    '<sub>Measured at abc1234 on 2026-12-17</sub>',
  ])
    assert.ok(lines.includes(line), line);
  assert.throws(
    () => withTables('no marks', { stack: null, drills: [] }),
    /are missing. Restore them/,
  );
});

test('a new drill result replaces only the earlier result for the same drill and platform', () => {
  const again = [
    { ...KOA, commit: 'def5678' },
    { ...KOA, target: 'kubernetes' },
  ];
  const { drills } = merged({ stack: null, drills: [KOA] }, again);
  assert.deepEqual(
    drills.map(({ target, commit }) => `${target} ${commit}`),
    ['local def5678', 'kubernetes abc1234'],
  );
});

test("updates the README's figure for each guarantee whose drill was measured", () => {
  const other = '| It heals. | `all-kill` | not yet |\n';
  const readme = `| No request fails. | \`koa-kill\` | not yet |\n${other}`;
  const expected = `| No request fails. | \`koa-kill\` | 0 of 12,000 requests failed |\n${other}`;
  assert.equal(withPromises(readme, { stack: null, drills: [KOA] }), expected);
});

test("the README's failover time is the median in the default durability mode", () => {
  const rows = [
    rowOf('holdfast, received', 'ms', [200]),
    rowOf('holdfast, synced', 'ms', [300, 400, 900]),
  ];
  const rates = [{ ...CIRCUMSTANCES, name: 'peers-kill', options: '', rows }];
  assert.equal(
    withPromises('**writes resume in 1 s**', { stack: null, drills: [], rates }),
    '**writes resume in 400 ms**',
  );
});
