import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Unhealthy } from '../drills/stack/under-test.ts';
import { failureOf } from './failure.ts';

test('prints a short error, without a stack trace, when the cluster is unhealthy before a drill', () => {
  assert.deepEqual(failureOf(new Unhealthy(['no primary'], 1000, {})), {
    text: 'The stack is not healthy after 1000 ms: no primary. Check npx holdfast doctor, and retry.\nError code: UNAVAILABLE\n',
    exitCode: 1,
  });
});
