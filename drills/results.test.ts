import assert from 'node:assert/strict';
import { test } from 'node:test';
import { details, isPassed, table, type Outcome } from './results.ts';
import type { Verdict } from './verdict.ts';

const VERDICT: Verdict = {
  figures: {
    requests: 5123,
    acknowledgedWrites: 2000,
    failed: 0,
    failedOnBroken: 2,
    longestWriteGapMs: 114.4,
    longestWriteGapFromMs: 900,
    slowestWriteMs: 1180,
    slowestReadMs: 12,
  },
  lost: 0,
  duplicated: 0,
  wrongReads: 0,
  comparedReads: 900,
  healMs: 4321,
  evidence: ['mysql-0 (pid 12) received SIGKILL.'],
  complaints: [],
};
const drill = 'mysql-primary-kill';
const PASSED: Outcome = { kind: 'judged', drill, run: 1, verdict: VERDICT };
const LOSING: Outcome = {
  kind: 'judged',
  drill,
  run: 2,
  verdict: {
    ...VERDICT,
    figures: { ...VERDICT.figures, failed: 3, longestWriteGapMs: 200 },
    lost: 1,
    healMs: null,
    complaints: ['lost: Row 2: it is missing.'],
  },
};
const BROKEN: Outcome = { kind: 'broken', drill: 'koa-kill', run: 1, reason: 'web-0 did not end.' };

test('formats several drills as a table, with the median and the worst value of their runs', () => {
  const other: Outcome = { ...PASSED, drill: 'koa-kill', run: 2 };
  assert.equal(
    table([PASSED, LOSING, BROKEN, other]).replaceAll(/ {2,}/g, '|'),
    `drill|requests|failed|failed on faulty nginx|consistency violations|longest write gap|max write latency|max read latency|recovery time|passed
mysql-primary-kill|10246|3|4|1|157 ms (200 ms)|1.18 s (1.18 s)|12 ms (12 ms)|timed out|1 of 2
koa-kill|5123|0|2|0|114 ms (114 ms)|1.18 s (1.18 s)|12 ms (12 ms)|4.32 s (4.32 s)|1 of 2
`,
  );
});

test('formats the results of a single drill with one measurement per line', () => {
  assert.equal(
    table([PASSED]),
    `
drill                   mysql-primary-kill
requests                5123
failed                  0
failed on faulty nginx  2
consistency violations  0
longest write gap       114 ms
max write latency       1.18 s
max read latency        12 ms
recovery time           4.32 s
passed                  1 of 1
`.trimStart(),
  );
});

test('the report of a drill run lists its recorded steps and its failed checks', () => {
  assert.equal(
    details(LOSING),
    `mysql-primary-kill, run 2: FAILED
  mysql-0 (pid 12) received SIGKILL.
  FAIL: lost: Row 2: it is missing.`,
  );
  assert.equal(details(BROKEN), 'koa-kill, run 1: FAILED\n  FAIL: web-0 did not end.');
});

test('a drill run passes only if it completed and no check failed', () => {
  assert.deepEqual([PASSED, LOSING, BROKEN].map(isPassed), [true, false, false]);
});
