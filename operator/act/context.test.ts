import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CLOCK } from '../operator.ts';
import { settleEnough } from './context.ts';

const never = new Promise<string>(() => undefined);

test('settleEnough does not wait for a hung task once enough tasks have succeeded', async () => {
  assert.deepEqual(
    await settleEnough(CLOCK, [Promise.resolve('a'), never, Promise.resolve('b')], {
      enough: 2,
      graceMs: 5,
    }),
    ['a', 'b'],
  );
});

test('settleEnough includes the results of late tasks that finish within the grace period', async () => {
  const late = sleep(10, 'late');
  assert.deepEqual(
    await settleEnough(CLOCK, [Promise.resolve('a'), late], { enough: 1, graceMs: 500 }),
    ['a', 'late'],
  );
});

test('settleEnough treats a rejected task as settled and omits it from the results', async () => {
  assert.deepEqual(
    await settleEnough(CLOCK, [Promise.reject(new Error('gone')), Promise.resolve('b')], {
      enough: 2,
      graceMs: 5,
    }),
    ['b'],
  );
});
