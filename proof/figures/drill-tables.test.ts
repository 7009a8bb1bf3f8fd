import assert from 'node:assert/strict';
import { test } from 'node:test';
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
    '| 6.2 s | 1132 MiB | 29% of a core | 2026-12-17, abc1234, 3 |',
    `|${' --- |'.repeat(11)}`,
    '| koa-kill | 12000 | 0 | 0 | 0 | 519 ms (1.20 s) | 700 ms (900 ms) | 170 ms (180 ms) ' +
      '| 1.10 s (2.00 s) | 3 of 3 | 2026-12-17, abc1234, 3 |',
  ])
    assert.ok(lines.includes(line), line);
  assert.throws(
    () => withTables('no marks', { stack: null, drills: [] }),
    /are missing. Restore them/,
  );
});

test('measuring a drill again replaces its result, separately for each platform', () => {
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
  const other = '| It heals. | `npx holdfast drill all-kill` | not yet |\n';
  const readme = `| No request fails. | \`npx holdfast drill koa-kill\` | not yet |\n${other}`;
  const expected = `| No request fails. | \`npx holdfast drill koa-kill\` | 0 of 12,000 requests failed |\n${other}`;
  assert.equal(withPromises(readme, { stack: null, drills: [KOA] }), expected);
});

test('the README reports the maximum write latency, not the write gap', () => {
  const row = '| No write is lost. | `npx holdfast drill mysql-primary-kill` |';
  const drills = [{ ...KOA, drill: 'mysql-primary-kill' }];
  assert.equal(
    withPromises(`${row} not yet |`, { stack: null, drills }),
    `${row} 0 lost or duplicated; maximum write latency 700 ms (median of 3 runs, worst 900 ms) |`,
  );
});
