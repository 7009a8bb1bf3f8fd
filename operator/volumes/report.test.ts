import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reportVolume } from './report.ts';

const GIB = 2 ** 30;

/** The sizes are in GiB. */
const report = (
  [size, free, data, logs]: readonly [number, number, number, number],
  obstacle?: string,
) =>
  reportVolume(
    'mysql-1',
    { size: size * GIB, free: free * GIB },
    {
      data: data * GIB,
      binaryLogs: logs * GIB,
      relayLogs: 0,
      largest: [{ name: 'shop.photo', bytes: 50 * GIB }],
      obstacle,
    },
  );

test('warns when purging cannot free a fifth of the volume, and says what uses it', () => {
  assert.equal(report([100, 15, 60, 15]).state, 'ok');
  assert.equal(report([100, 4, 90, 4]).state, 'critical');
  assert.equal(
    report([100, 10, 80, 5]).warning?.reason,
    'The volume of mysql-1 has 10 GiB of 100 GiB free: data takes 80 GiB (shop.photo 50 GiB), ' +
      'binary logs 5120 MiB, relay logs 0 MiB, and other files 5120 MiB.',
  );
});

test('warns about binary logs that cannot be purged', () => {
  assert.equal(report([100, 15, 20, 60], 'the operator is paused').state, 'low');
});

test('does not warn about a little data on a large disk that is rather full', () => {
  assert.equal(report([500, 5, 0.2, 0.1]).state, 'ok');
});
