import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largeGtidSet } from '../../testing/fixtures/gtids.ts';
import {
  abbreviateGtidSet,
  contains,
  count,
  formatGtidSet,
  highest,
  parseGtidSet,
  sameGtidSet,
  union,
} from './set.ts';

const A = 'aaaaaaaa-0000-0000-0000-000000000001';
const B = 'bbbbbbbb-0000-0000-0000-000000000002';

test('parses GTID sets with tags, line breaks and uppercase letters', () => {
  const text = `${A.toUpperCase()}:1-5:7:\n backup:3:drill:1-2,\n${B}:9`;
  assert.equal(formatGtidSet(parseGtidSet(text)), `${A}:1-5:7:backup:3:drill:1-2,${B}:9`);
  assert.equal(formatGtidSet(parseGtidSet(`${A}:t:4`)), `${A}:t:4`);
  assert.equal(formatGtidSet(parseGtidSet('')), '');
});

test('merges adjacent and overlapping intervals', () => {
  assert.equal(formatGtidSet(parseGtidSet(`${A}:6-9:1-5:3,${A}:12:11`)), `${A}:1-9:11-12`);
});

test('a parse error names the invalid part of the GTID set', () => {
  assert.throws(() => parseGtidSet('abc:1'), /expected UUID:NUMBERS, not "abc:1"/);
  assert.throws(() => parseGtidSet(A), /expected UUID:NUMBERS/);
  assert.throws(() => parseGtidSet(`${A}:5-3`), /no range .* is "5-3"/);
  assert.throws(() => parseGtidSet(`${A}:0`), /no range .* is "0"/);
  assert.throws(() => parseGtidSet(`${A}:1-9007199254740993`), /no range from 1/);
  assert.throws(() => parseGtidSet(`${A}:Ä`), /expected a number, FIRST-LAST or a tag, not "ä"/);
});

test('distinguishes tagged from untagged transactions with the same number', () => {
  const plain = parseGtidSet(`${A}:1-3`);
  const tagged = parseGtidSet(`${A}:t:1-3`);
  assert.equal(contains(plain, tagged), false);
  assert.equal(sameGtidSet(plain, tagged), false);
  assert.equal(highest(tagged, A), 0);
  assert.equal(highest(union(plain, tagged), A.toUpperCase()), 3);
});

test('a large GTID set is normalized and validated like a small one', () => {
  const text = largeGtidSet(A);
  assert.equal(formatGtidSet(parseGtidSet(text)), text);
  assert.equal(count(parseGtidSet(`${text.toUpperCase()}:g1a2b3c4d_0_17:2-3`)), 50_001);
  assert.throws(() => parseGtidSet(`${text}:5-3`), /no range .* is "5-3"/);
});

test('abbreviateGtidSet shortens a long GTID set without cutting an interval in half', () => {
  assert.equal(abbreviateGtidSet(parseGtidSet(`${A}:1-5`)), `${A}:1-5`);
  assert.match(
    abbreviateGtidSet(parseGtidSet(largeGtidSet(A))),
    /^\S{450,496}:1-2 and 49954 more$/,
  );
});
