import assert from 'node:assert/strict';
import { test } from 'node:test';
import { figure, rowOf, rowsOf } from './results.ts';

test('a result row has the median, the range, and the median ratio to the baseline', () => {
  const limit = { what: 'hello', values: [100, 100, 100], target: ['≥', 0.9] } as const;
  assert.deepEqual(rowOf('page', 'requests/s', [90, 80, 10], limit), {
    what: 'page',
    value: 80,
    unit: 'requests/s',
    range: [10, 90],
    beside: { what: 'hello', value: 100 },
    ratio: 0.8,
    target: ['≥', 0.9],
  });
});

test('formats numbers with at least three significant digits', () => {
  assert.deepEqual([91_234.5, 512, 62.04, 1.234, 0].map(figure), [
    '91,235',
    '512',
    '62.0',
    '1.23',
    '0.00',
  ]);
});

test("a benchmark's result table shows the measurements, and whether each performance target is met", () => {
  const limit = { what: 'hello', values: [100_000, 100_000], target: ['≥', 0.9] } as const;
  const rows = [
    { ...rowOf('page', 'requests/s', [90_000, 92_469], limit), p99Ms: 1.234 },
    { ...rowOf('gap', 'ms', [512], { what: 'low', values: [205], target: ['≤', 2] }), failed: 3 },
    rowOf('copy', 'MB', [62.04]),
  ];
  assert.deepEqual(rowsOf({ name: 'case', rows }), [
    [
      'case',
      'page: 91,235 requests/s (90,000 to 92,469), p99 1.23 ms',
      'hello: 100,000',
      '0.91',
      '0.91',
      '≥ 0.9: met',
    ],
    ['', 'gap: 512 ms, 3 failed', 'low: 205', '2.50', '2.50', '≤ 2: missed'],
    ['', 'copy: 62.0 MB', '', '', '', ''],
  ]);
  const broken = { name: 'case', rows: [], broken: 'no disk.' };
  assert.deepEqual(rowsOf(broken), [['case', 'failed: no disk.', '', '', '', '']]);
});

test('a benchmark result shows the ratio of medians and the median of per-round ratios, with enough digits to reveal a narrowly missed goal', () => {
  const limit = { what: 'static', values: [10_000, 9000, 20_000], target: ['≥', 0.85] } as const;
  const rows = [rowOf('GET', 'requests/s', [8498, 9700, 12_000], limit)];
  assert.deepEqual(rowsOf({ name: 'case', rows })[0]?.slice(3), [
    '0.97',
    '0.8498',
    '≥ 0.85: missed',
  ]);
});
