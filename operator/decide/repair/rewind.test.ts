import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gone, gtids, member, primary, uuidOf, type Sketch } from '../fixtures.ts';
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
  const dropped = gtids('0:11-12');
  assert.deepEqual(plan({}), { kind: 'cut', offset: 11_000, dropped, isUuidReusable: true });
  assert.deepEqual(plan({}, { executed: '0:1-10:12' }), { kind: 'keep' });
});

test('does not truncate the binary log for a partly written last transaction, which crash recovery drops by itself', () => {
  assert.deepEqual(plan({ size: 12_500 }, { executed: '0:1-11' }), { kind: 'keep' });
});

test("a rewind reads further back in the old primary's binary log if the new primary has none of the transactions read so far", () => {
  const transactions = [11, 12].map(head);
  assert.equal(plan({ transactions }).kind, 'more');
  assert.equal(plan({ transactions, isWhole: true }).kind, 'cut');
});

test('a rewind reads more of a compressed transaction to inspect it, but is refused if that would exceed a size limit', () => {
  const withHead = (headBytes: number) =>
    plan({ transactions: [head(10), head(11), { ...head(12), headBytes, isTooShort: true }] });
  assert.deepEqual([withHead(900).kind, withHead(9_000_000).kind], ['read', 'refuse']);
});

test('refuses to rewind the old primary unless a quorum confirms that the latest primary is writable', () => {
  assert.equal(plan({}, { readOnly: true }).kind, 'refuse');
  assert.equal(plan({}, {}, { promise: 3 }).kind, 'refuse');
  assert.equal(plan({}, {}, { promise: null }).kind, 'refuse');
  assert.equal(plan({}, {}, { contact: { kind: 'refused' } }).kind, 'refuse');
});

test('refuses to rewind an old primary if a transaction to be dropped is unreadable, came from another server, or cannot be fully rolled back', () => {
  for (const transactions of [
    [head(10), head(12)],
    [head(10), head(11)],
    [head(10), head(11), { ...head(12), gtid: `${uuidOf(2)}:1` }],
    [head(10), head(11), { ...head(12), isAtomic: false }],
  ])
    assert.equal(plan({ transactions }).kind, 'refuse');
});

test('a server UUID is reusable only if every other member has provably never had a dropped transaction', () => {
  const isReusable = (last: Sketch, transactions = [10, 11].map(head)) => {
    const members = [gone(0), primary(1, LATER), member(2, LATER), member(3, LATER)];
    const tail = { member: 'mysql-0', serverUuid: uuidOf(0), size: 12_000, isWhole: true };
    const order = planRewind([...members, member(4, { ...LATER, ...last })], {
      ...tail,
      transactions,
    });
    return order.kind === 'cut' ? order.isUuidReusable === true : order;
  };
  assert.equal(isReusable({}), true);
  assert.equal(isReusable({ executed: '0:1-5', row: [1, 0], purged: '0:1-4' }), true, 'lagging');
  assert.equal(isReusable({ contact: { kind: 'refused' } }), false, 'away');
  assert.equal(isReusable({ executed: '0:1-11', row: [1, 0] }), false, 'errant');
  assert.equal(isReusable({ received: '0:11' }), false, 'in its relay log');
  assert.equal(isReusable({ executed: '0:1-5', row: [1, 0], promise: 1 }), false, 'not fenced');
  assert.equal(isReusable({ purged: '0:1-10,1:1' }), false, 're-seeded');
  assert.equal(isReusable({ executed: '', promise: null }), false, 'wiped');
  assert.equal(isReusable({}, [head(11)]), false, 'no earlier transaction to compare');
});
