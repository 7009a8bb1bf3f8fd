import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cluster, gone, member, primary } from '../../decide/fixtures.ts';
import { whyNotReplace } from './replace.ts';

const away = gone(2, { row: null });

test("replacing a member's pod and volume is allowed only if the member is unreachable and both other members have all transactions", () => {
  for (const [members, reason] of [
    [[primary(0), member(1), away], undefined],
    [[primary(0), member(1), member(2)], 'it still responds, so its node is not lost'],
    [[gone(0), member(1), away], 'there is no working primary'],
    [
      [primary(0), member(1, { promise: -1 }), away],
      '2 other members must have all transactions, but only 1 has',
    ],
  ] as const)
    assert.equal(whyNotReplace(cluster(members), 'mysql-2'), reason);
});
