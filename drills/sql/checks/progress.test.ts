import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fault, Status } from '../history.ts';
import { historyOf, operation } from '../testing/histories.ts';
import { checkProgress } from './progress.ts';

const TIMES = Array.from({ length: 60 }, (_, second) => second * 1000);
/** From 10 s to 50 s, only writes that change nothing succeed. */
const STALLED = historyOf(
  TIMES.map((ms) =>
    operation(
      ms,
      ms,
      ms > 10_000 && ms < 50_000
        ? { type: 'update', key: 1, value: 1, matched: true }
        : { type: 'insert', value: ms },
    ),
  ),
);
const NO_MAJORITY: Fault = { name: 'fault', fromMs: 10_000, toMs: 45_000, workingEndpoints: [] };

const found = (fault: Fault, statuses: readonly Status[] = [], history = STALLED): string[] =>
  checkProgress(history, { faults: [fault], statuses }).map(
    ({ kind, period }) => `${kind} ${period?.fromMs}-${period?.toMs}`,
  );

const healthyIf = (isHealthy: (atMs: number) => boolean): Status[] =>
  TIMES.map((atMs) => ({ atMs, situation: isHealthy(atMs) ? 'healthy' : 'stalled' }));

test('requires writes only while a majority can work', () => {
  assert.deepEqual(found(NO_MAJORITY), []);
  assert.deepEqual(found({ ...NO_MAJORITY, workingEndpoints: ['a'] }), ['no progress 10000-50000']);
  assert.deepEqual(found({ ...NO_MAJORITY, toMs: 15_000 }), ['no progress 15000-50000']);
});

test('requires writes on every working endpoint', () => {
  const history = { ...STALLED, endpoints: ['a', 'b'] };
  assert.deepEqual(found({ ...NO_MAJORITY, workingEndpoints: ['b'] }, [], history), [
    'no progress 0-60000',
  ]);
});

test('allows healthy during a stall only for the time to detect it', () => {
  assert.deepEqual(
    found(
      NO_MAJORITY,
      healthyIf((ms) => ms <= 18_000),
    ),
    [],
  );
  assert.deepEqual(
    found(
      NO_MAJORITY,
      healthyIf((ms) => ms <= 19_000),
    ),
    ['falsely healthy 10000-50000'],
  );
  assert.deepEqual(
    found(
      NO_MAJORITY,
      healthyIf((ms) => ms % 5000 !== 0),
    ),
    ['falsely healthy 10000-50000'],
  );
});

test('does not blame the status for a time without reports', () => {
  const always = healthyIf(() => true);
  assert.deepEqual(found(NO_MAJORITY, always.toSpliced(12, 36)), []);
});
