import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeOutDir } from '../system/directories.ts';
import { bar, durationText, reasonOf, stampNow } from './reports.ts';

test('an error is shown with its causes', () => {
  assert.equal(
    reasonOf(new Error('no response', { cause: new Error('closed', { cause: 'manually' }) })),
    'no response ← closed ← manually',
  );
});

test('clamps a progress bar between empty and full', () => {
  assert.deepEqual(
    [-1, 0, 0.5, 1, 2].map((share) => bar(share, 4)),
    ['[----]', '[----]', '[##--]', '[####]', '[####]'],
  );
});

test('formats durations under a second in milliseconds, and longer ones in seconds', () => {
  assert.deepEqual([0.4, 999.4, 999.5, 61_234].map(durationText), [
    '0 ms',
    '999 ms',
    '1.00 s',
    '61.23 s',
  ]);
});

test('formats the timestamp for file names as YYYYMMDD-HHMMSS', () => {
  assert.match(stampNow(), /^\d{8}-\d{6}$/);
});

test('the error names an --out directory that cannot be created', () => {
  class Refusal extends Error {}
  const make = (): void => makeOutDir(`${process.execPath}/reports`, Refusal);
  assert.throws(make, Refusal);
  assert.throws(
    make,
    /: Cannot create the --out directory .*\/reports: ENOTDIR: .*\. Choose another/,
  );
});
