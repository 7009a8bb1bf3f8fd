import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gone, gtids, member, primary, uuidOf, type Sketch } from './fixtures.ts';
import { planRewind, type BinlogTail } from './rewind.ts';

const LATER: Sketch = { row: [2, 1], promise: 2, executed: '0:1-10,1:1' };

const head = (number: number) => ({
  offset: number * 1000,
  length: 1000,
  gtid: `${uuidOf(0)}:${number}`,
  isAtomic: true,
  headBytes: 500,
  isTooShort: false,
});

const plan = (tail: Partial<BinlogTail>, successor: Sketch = {}, replica: Sketch = {}) =>
  planRewind(
    [gone(0), primary(1, { ...LATER, ...successor }), member(2, { ...LATER, ...replica })],
    {
      member: 'mysql-0',
      serverUuid: uuidOf(0),
      size: 13_000,
      transactions: [9, 10, 11, 12].map(head),
      isWhole: false,
      ...tail,
    },
  );

test("truncates the old primary's binary log after the last transaction that the new primary has", () => {
  assert.deepEqual(plan({}), { kind: 'cut', offset: 11_000, dropped: gtids('0:11-12') });
  assert.deepEqual(plan({}, { executed: '0:1-10:12' }), { kind: 'keep' });
});

test('does not truncate for a partly written last transaction, which crash recovery drops by itself', () => {
  assert.deepEqual(plan({ size: 12_500 }, { executed: '0:1-11' }), { kind: 'keep' });
});

test("requests more of the old primary's binary log if the part sent so far has no transaction of the new primary", () => {
  const transactions = [11, 12].map(head);
  assert.equal(plan({ transactions }).kind, 'more');
  assert.equal(plan({ transactions, isWhole: true }).kind, 'cut');
});

test('requests more bytes to inspect a compressed transaction, and refuses the rewind above a size limit', () => {
  const withHead = (headBytes: number) =>
    plan({ transactions: [head(10), head(11), { ...head(12), headBytes, isTooShort: true }] });
  assert.deepEqual([withHead(900).kind, withHead(9_000_000).kind], ['read', 'refuse']);
});

test('refuses a rewind unless a quorum confirms a writable primary of the latest epoch', () => {
  assert.equal(plan({}, { readOnly: true }).kind, 'refuse');
  assert.equal(plan({}, {}, { promise: 3 }).kind, 'refuse');
  assert.equal(plan({}, {}, { promise: null }).kind, 'refuse');
  assert.equal(plan({}, {}, { contact: { kind: 'refused' } }).kind, 'refuse');
});

test('refuses a rewind if the binary log ends with an unreadable, replicated or non-atomic transaction', () => {
  for (const transactions of [
    [head(10), head(12)],
    [head(10), head(11)],
    [head(10), head(11), { ...head(12), gtid: `${uuidOf(2)}:1` }],
    [head(10), head(11), { ...head(12), isAtomic: false }],
  ])
    assert.equal(plan({ transactions }).kind, 'refuse');
});
