import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gone, member, primary } from '../decide/fixtures.ts';
import { expectedFailoverSeconds } from './failover-time.ts';

const LAGS = new Map(
  [0, 1, 60].map((lagSeconds, index) => [
    `mysql-${index}`,
    { lagSeconds, applying: null, blockers: [], relayLogSync: null },
  ]),
);

for (const [what, members, expected] of [
  ['one slow replica', [primary(0), member(1), member(2)], 1.3],
  ['a stopped applier', [primary(0), member(1, { applier: { running: false } }), member(2)], 60.3],
  ['a replica down', [primary(0), member(1), member(2, { contact: { kind: 'refused' } })], null],
  ['no primary', [gone(0), member(1), member(2)], null],
] as const)
  test(`the expected failover time is ${expected} with ${what}`, () => {
    assert.equal(expectedFailoverSeconds(members, LAGS), expected);
  });
