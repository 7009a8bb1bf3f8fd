import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decideRecovery } from './recovery.ts';

for (const [inFlight, transaction, extraCommits, pin, expected] of [
  ['nothing', 'none', 0, undefined, 'resume'],
  ['nothing', 'none', -1, undefined, 'close'],
  ['nothing', 'none', 1, undefined, 'close'],
  ['nothing', 'none', 0, 'a named lock', 'close'],
  ['nothing', 'replayable', 0, undefined, 'replay'],
  ['nothing', 'unreplayable', 0, undefined, 'abort'],
  ['statement', 'none', 0, undefined, 'resume'],
  ['statement', 'none', 1, undefined, 'close'],
  ['statement', 'replayable', 0, undefined, 'replay'],
  ['statement', 'replayable', 1, undefined, 'close'],
  ['commit', 'none', 0, undefined, 'resume'],
  ['commit', 'none', 1, undefined, 'committed'],
  ['commit', 'none', 2, undefined, 'close'],
  ['commit', 'replayable', 0, undefined, 'replay'],
  ['commit', 'replayable', 1, undefined, 'committed'],
  ['commit', 'replayable', 1, 'XA', 'close'],
  ['commit', 'unreplayable', 0, undefined, 'abort'],
  ['commit', 'unreplayable', 1, undefined, 'committed'],
  ['commit', 'none', NaN, undefined, 'close'],
  ['statement', 'none', NaN, undefined, 'close'],
  ['unrepeatable', 'none', 0, undefined, 'close'],
  ['streaming', 'none', 0, undefined, 'close'],
  ['streaming', 'replayable', 0, undefined, 'close'],
] as const)
  test(`after a failover, the gateway decides "${expected}" for a session (in flight: ${inFlight}, transaction: ${transaction}, unconfirmed commits: ${extraCommits}, unrestorable state: ${pin})`, () => {
    assert.equal(
      decideRecovery({ inFlight, transaction, extraCommits, pin, isCountExact: true }).kind,
      expected,
    );
  });

test("if the gateway's count of a session's commits is inexact, a commit in flight at a failover is treated as lost or unknown, never as successful", () => {
  const decide = (inFlight: 'nothing' | 'commit', extraCommits: number) =>
    decideRecovery({
      inFlight,
      extraCommits,
      transaction: 'none',
      pin: undefined,
      isCountExact: false,
    }).kind;
  assert.deepEqual(
    [decide('commit', 0), decide('commit', 1), decide('nothing', 1)],
    ['resume', 'close', 'resume'],
  );
});
