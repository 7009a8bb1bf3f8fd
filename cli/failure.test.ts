import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Unhealthy } from '../proof/drills/stack/under-test.ts';
import { failureOf } from './failure.ts';

test('reports a stack that is unhealthy before a drill without a stack trace', () => {
  assert.deepEqual(failureOf(new Unhealthy(['no primary'], 1000, {})), {
    text: 'The stack is not healthy after 1000 ms: no primary. Check npx holdfast doctor, and retry.\nError code: UNAVAILABLE\n',
    exitCode: 1,
  });
});
