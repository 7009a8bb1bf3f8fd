import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  comparePositions,
  countTagged,
  countTaggedIn,
  gtidOf,
  hasTagged,
  highestNumber,
  taggedRanges,
} from './position.ts';

const A = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
const B = '4d4e8dc4-71ca-11e1-9e33-c80aa9429562';

test('replication positions are ordered by epoch, then by transaction number', () => {
  const ordered = [
    { epoch: 1, serverUuid: A, n: 9 },
    { epoch: 1, serverUuid: A, n: 10 },
    { epoch: 2, serverUuid: B, n: 1 },
    { epoch: 10, serverUuid: A, n: 11 },
  ];
  assert.deepEqual(ordered.toReversed().sort(comparePositions), ordered);
});

test("finds a server's highest untagged transaction number in a GTID set", () => {
  const set = `${A}:1-5:11-18:27,\n${B}:1-3:9`;
  assert.equal(highestNumber(set, A), 27);
  assert.equal(highestNumber(set, B), 9);
  assert.equal(highestNumber(set, A.toUpperCase()), 27);
  assert.equal(highestNumber(`${A}:7`, A), 7);
  assert.equal(highestNumber(`${A}:1-5:operator:1-900`, A), 5);
  assert.equal(highestNumber(`${A}:operator:1-900`, A), 0);
  assert.equal(highestNumber(set, 'another'), 0);
  assert.equal(highestNumber('', A), 0);
});

test("gtidOf returns a position's GTID, or an empty string before the first write", () => {
  assert.equal(gtidOf({ epoch: 7, serverUuid: A, n: 0 }), '');
  assert.equal(gtidOf({ epoch: 7, serverUuid: A, n: 12 }), `${A}:12`);
});

test('replication positions with the same untagged GTID are ordered by their number of tagged GTIDs', () => {
  const at = { epoch: 1, serverUuid: A, n: 5 };
  assert.ok(comparePositions({ ...at, tagged: 1 }, at) > 0);
  assert.ok(comparePositions({ ...at, tagged: 900 }, { ...at, n: 6 }) < 0);
});

test('counts the tagged GTIDs of one server in a GTID set', () => {
  const set = `${A}:1-50:_a:1:g1a2b3c_0_17:1-10:12:20-21:z9:7,\n${B}:b:1-4`;
  assert.equal(countTagged(taggedRanges(set, A)), 15);
  assert.equal(countTagged(taggedRanges(set, B)), 4);
  assert.equal(countTagged(taggedRanges(`${A}:1-50,\n${B}:b:1-4`, A)), 0);
});

test('countTaggedIn and hasTagged count and find tagged GTIDs in an unparsed GTID set string', () => {
  const set = `${A}:1-50:_7:3:g1_0_1:1-10:12:g1_0_17:20-119,\n${B}:b:1-4`;
  assert.deepEqual(
    [A, B, 'another', ''].map((uuid) => countTaggedIn(set, uuid)),
    [112, 4, 0, 0],
  );
  assert.equal(countTaggedIn(`${A}:1-50,\n${B}:b:1-4`, A), 0);
  assert.deepEqual(
    [10, 11, 12, 20].map((n) => hasTagged(set, A, 'g1_0_1', n)),
    [true, false, true, false],
  );
  assert.equal(hasTagged(set, A, 'b', 1), false);
});
