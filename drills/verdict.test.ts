import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connection, failed, request, requestsOf } from './api/load/testing.ts';
import { slackened, withoutTimeLimits, type Bounds } from './scenario.ts';
import { checkRun, checkMedians, type Observation } from './verdict.ts';

const BOUNDS: Bounds = {
  failures: 'none',
  longestWriteGapMs: 300,
  medianWriteGapMs: 200,
  slowestRequestMs: 3000,
  healMs: 15_000,
};
const WRITES = [200, 400, 600, 800].map((ms) => request('create', ms, ms + 50));
const SEEN: Observation = {
  requests: requestsOf(...WRITES),
  damage: { evidence: ['web-0 was killed.'], firstMs: 400, lastMs: 400 },
  history: { writes: 4, reads: 0, rows: 4, undecided: 0, wrong: [] },
  file: 'x.jsonl',
  healMs: 1500,
  unhealthy: [],
  differences: [],
};

test('a drill run that stays within all of its limits has no violations', () => {
  assert.deepEqual(checkRun(BOUNDS, SEEN), {
    figures: {
      requests: 4,
      acknowledgedWrites: 4,
      failed: 0,
      failedOnBroken: 0,
      longestWriteGapMs: 200,
      longestWriteGapFromMs: 250,
      slowestWriteMs: 50,
      slowestReadMs: 0,
    },
    lost: 0,
    duplicated: 0,
    wrongReads: 0,
    comparedReads: 0,
    healMs: 1500,
    complaints: [],
    evidence: [
      'web-0 was killed.',
      'The longest gap between write acknowledgments was 200 ms. It began 150 ms before the ' +
        'fault.',
      '4 writes and 0 reads of 4 rows were checked. The history is in x.jsonl.',
    ],
  });
});

test('a drill run gets one violation for each limit that the run exceeds', () => {
  const seen: Observation = {
    ...SEEN,
    requests: requestsOf(...WRITES.slice(0, 2), failed(100, 3200)),
    history: { ...SEEN.history, wrong: [{ kind: 'lost', text: 'Row 2: it is missing.' }] },
    healMs: null,
    unhealthy: ['mysql-0 is closed'],
    differences: ['mysql-2 differs.'],
  };
  const { complaints, lost } = checkRun(BOUNDS, seen);
  assert.equal(lost, 1);
  assert.deepEqual(complaints, [
    'lost: Row 2: it is missing.',
    'A request failed after 3100 ms (create by writer-0): ECONNRESET.',
    'The longest gap between write acknowledgments was 550 ms; the limit is 300 ms.',
    'The maximum request latency was 3100 ms; the limit is 3000 ms.',
    'The stack did not become healthy: mysql-0 is closed.',
    'mysql-2 differs.',
  ]);
  assert.deepEqual(
    checkRun(withoutTimeLimits(BOUNDS), seen).complaints,
    complaints.toSpliced(2, 2),
  );
  assert.deepEqual(checkRun(BOUNDS, { ...SEEN, healMs: 15_400 }).complaints, [
    'The recovery time was 15400 ms; the limit is 15000 ms.',
  ]);
});

test('a drill run is invalid if no write was acknowledged', () => {
  const { complaints } = checkRun({ failures: 'none' }, { ...SEEN, requests: requestsOf() });
  assert.deepEqual(complaints, ['No write was acknowledged, so this run is invalid.']);
});

test("a drill's failure policy determines which requests may fail: none, those on the failed nginx, or all", () => {
  const broken = { fromMs: 500, untilMs: 500, ports: new Set([5001]) };
  const onBroken = failed(500, 510, connection(5001, 100));
  const elsewhere = failed(500, 510, connection(5002, 100));
  const seen = {
    ...SEEN,
    requests: requestsOf(...WRITES, onBroken, elsewhere),
    damage: { ...SEEN.damage, broken },
  };
  const counts = (['none', 'on the broken nginx', 'any'] as const).map((failures) => {
    const { figures, complaints } = checkRun({ ...BOUNDS, failures }, seen);
    return [figures.failed, figures.failedOnBroken, complaints.length];
  });
  assert.deepEqual(counts, [
    [2, 0, 2],
    [1, 1, 1],
    [2, 0, 0],
  ]);
});

test('a repeated drill fails if the median write downtime or the median outage of its runs exceeds the limit', () => {
  const runs = [100, 250, 260, 270, 120].map((longestWriteGapMs) => {
    const verdict = checkRun(BOUNDS, SEEN);
    const figures = { ...verdict.figures, longestWriteGapMs };
    return { ...verdict, figures, outageMs: longestWriteGapMs * 3 };
  });
  assert.deepEqual(checkMedians({ ...BOUNDS, medianOutageMs: 500 }, runs), [
    'The median of the longest write gaps in 5 runs was 250 ms; the limit is 200 ms.',
    'The median outage in 5 runs was 750 ms; the limit is 500 ms.',
  ]);
  assert.deepEqual(checkMedians({ ...BOUNDS, medianWriteGapMs: 250 }, runs), []);
});

test('--slack multiplies every timing limit of a drill, but does not change which requests may fail', () => {
  assert.deepEqual(slackened(BOUNDS, 2), {
    failures: 'none',
    longestWriteGapMs: 600,
    medianWriteGapMs: 400,
    slowestRequestMs: 6000,
    healMs: 30_000,
  });
});

test("relaxing a drill's time limits allows a longer wait for locked rows, but the drill still fails if its clients find wrong data", () => {
  const bounds = { ...BOUNDS, lockedMs: 10_000 };
  const findings = [{ evidence: [], complaints: ['Counter 1 is wrong.'] }];
  const seen = { ...SEEN, damage: { ...SEEN.damage, lockedMs: 12_000 }, findings };
  assert.deepEqual(checkRun(slackened(bounds, 1), seen).complaints, [
    'Counter 1 is wrong.',
    'The wait for the locked rows was 12000 ms; the limit is 10000 ms.',
  ]);
  for (const relaxed of [slackened(bounds, 2), withoutTimeLimits(bounds)])
    assert.deepEqual(checkRun(relaxed, seen).complaints, ['Counter 1 is wrong.']);
});

test('a drill fails if more transactions are aborted than its limit allows', () => {
  const complaintsFor = (aborts: number) =>
    checkRun(
      { ...BOUNDS, aborts: 20 },
      { ...SEEN, findings: [{ aborts, evidence: [], complaints: [] }] },
    ).complaints;
  assert.deepEqual(complaintsFor(20), []);
  assert.deepEqual(complaintsFor(21), ['21 transactions were aborted; the limit is 20.']);
});

test('the limit on aborted transactions also applies without time limits', () => {
  const seen = { ...SEEN, findings: [{ aborts: 104, evidence: [], complaints: [] }] };
  assert.deepEqual(checkRun(withoutTimeLimits({ ...BOUNDS, aborts: 20 }), seen).complaints, [
    '104 transactions were aborted; the limit is 20.',
  ]);
});
