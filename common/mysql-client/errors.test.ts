import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeadlineError, classify } from './errors.ts';

const error = (fields: object): Error => Object.assign(new Error('x'), fields);
const kinds = (numbers: readonly number[], sqlState = 'HY000'): readonly string[] => [
  ...new Set(numbers.map((errno) => classify(error({ errno, code: 'ER', sqlState })))),
];

test('classifies MySQL errors by whether and where to retry', () => {
  assert.deepEqual(kinds([1205, 1213]), ['contended']);
  assert.deepEqual(kinds([1053, 1290, 1836, 3032, 1792, 3101, 1040]), ['leaving']);
  assert.deepEqual(kinds([1203, 1226], '42000'), ['leaving']);
  assert.deepEqual(kinds([1305, 1146, 1049, 1054], '42S02'), ['unready']);
  assert.deepEqual(kinds([1062, 1048, 1452], '23000'), ['refused']);
  assert.deepEqual(kinds([1406], '22001'), ['refused']);
  assert.deepEqual(kinds([1364, 1366, 3105, 3819]), ['refused']);
  assert.deepEqual(kinds([1265], '01000'), ['refused']);
  assert.deepEqual(kinds([1064, 1142], '42000'), ['refused']);
  assert.deepEqual(kinds([1136], '21S01'), ['refused']);
  assert.deepEqual(kinds([1093, 1267]), ['refused']);
  assert.deepEqual(kinds([1111, 1193, 1210, 1442, 3572]), ['refused']);
  assert.deepEqual(kinds([3, 1030, 1114, 3024]), ['unexpected']);
  assert.deepEqual(kinds([1045], '28000'), ['unexpected']);
  assert.equal(classify('nonsense'), 'unexpected');
});

test("the client retries a SIGNAL error only if the error says that the write's idempotency key was deleted concurrently", () => {
  const signalled = (message: string): string =>
    classify(Object.assign(new Error(message), { errno: 1644, sqlState: '45000' }));
  assert.equal(signalled('Sold out'), 'refused');
  assert.equal(signalled('The key was deleted in this moment; try again'), 'contended');
});

test("after a lost connection or a timeout, the client looks for the primary again (error class 'leaving')", () => {
  assert.equal(classify(error({ code: 'PROTOCOL_CONNECTION_LOST', fatal: true })), 'leaving');
  assert.equal(classify(error({ code: 'ECONNREFUSED', errno: -111 })), 'leaving');
  assert.equal(classify(new DeadlineError('A statement', 10)), 'leaving');
});
