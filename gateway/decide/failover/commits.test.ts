import assert from 'node:assert/strict';
import { test } from 'node:test';
import { intervalOf } from './commits.ts';

const SOURCE = { serverUuid: 'u', tag: 'gw0_1' };

test('parses a GTID set with one transaction number or one range', () => {
  assert.deepEqual(intervalOf('u:gw0_1:5', SOURCE), { first: 5, last: 5 });
  assert.deepEqual(intervalOf('u:gw0_1:5-6', SOURCE), { first: 5, last: 6 });
});

test("rejects a GTID set that is not exactly one interval with the session's server UUID and tag", () => {
  const numbers = ['', '0', '6-5', '5:7', '5,\nv:1', '5:other:1', '99999999999999999999'];
  for (const gtids of ['', 'u:5', 'v:gw0_1:5', 'u:gw0_10:5', ...numbers.map((n) => `u:gw0_1:${n}`)])
    assert.equal(intervalOf(gtids, SOURCE), undefined, gtids);
});
