import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decide, isBehind } from './decide.ts';

const failure = fc.constantFrom(
  undefined,
  { errno: 1045, text: 'Access denied' },
  { errno: 1062, text: "Duplicate entry 'private'" },
  { errno: 13_114, text: 'The available members have purged binary logs that the client lacks' },
);
const observation = fc.record({
  isReceiving: fc.boolean(),
  isConnecting: fc.boolean(),
  receiverError: failure,
  isApplying: fc.boolean(),
  applierError: failure,
  lagSeconds: fc.constantFrom(null, 0, 3600),
  isAcknowledged: fc.constantFrom(true, false, undefined),
  outdated: fc.constantFrom(undefined, 'lacks kept data'),
  isStarted: fc.boolean(),
  disconnectedMs: fc.constantFrom(0, 60_000),
  hasOldPassword: fc.boolean(),
});
const always = (check) => () =>
  fc.assert(
    fc.property(observation, (seen) => check(seen, decide(seen))),
    { numRuns: 3000 },
  );

test(
  'a reader deletes its data, or begins to serve, only when the primary has all of its transactions',
  always((seen, { kind }) => !['reseed', 'start'].includes(kind) || seen.isAcknowledged === true),
);

test(
  'a reader with transactions that the primary lacks refuses clients',
  always((seen, { kind }) => seen.isAcknowledged !== false || kind === 'hold'),
);

test(
  'a reader does not change its source while its applier is stopped',
  always((seen, { kind }) => kind !== 'reconnect' || seen.isApplying),
);

test(
  "a reader's status does not quote the row at which its applier failed",
  always((seen, { reason = '' }) => {
    if (seen.receiverError?.errno !== 1062) assert.doesNotMatch(reason, /private/);
  }),
);

test('a reader is behind when it lags by over 15 minutes beyond its delay', () => {
  assert.deepEqual(
    [isBehind(901, 0), isBehind(4500, 3600), isBehind(null, 0)],
    [true, false, false],
  );
});
