import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Audience } from './audience.ts';

test('Audience calls begin() when the first dashboard viewer joins, and calls end() a minute after the last viewer leaves', ({
  mock,
}) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const seen: string[] = [];
  const audience = new Audience(
    () => seen.push('begin'),
    () => seen.push('end'),
  );
  const leave = [audience.join(), audience.join()];
  leave[0]?.();
  mock.timers.tick(120_000);
  assert.deepEqual(seen, ['begin']);
  leave[1]?.();
  mock.timers.tick(59_000);
  const last = audience.join();
  mock.timers.tick(120_000);
  assert.deepEqual(seen, ['begin'], 'who comes back within the minute finds it going on');
  last();
  mock.timers.tick(60_000);
  assert.deepEqual(seen, ['begin', 'end']);
  audience.join();
  assert.deepEqual(seen, ['begin', 'end', 'begin']);
});
