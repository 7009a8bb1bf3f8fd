import assert from 'node:assert/strict';
import { test } from 'node:test';
import { outsideCause } from './applier-error.ts';

const causeOf = (errno: number, message: string) =>
  outsideCause([
    { errno: 3030, message: 'Replica worker has stopped' },
    { errno, message },
  ])?.split('.')[0];

test('recognizes a full disk or too many open files in the error of any applier worker', () => {
  assert.equal(causeOf(1114, "The table 't' is full"), 'its disk is full');
  assert.equal(causeOf(3, "Error writing file 'ML' (OS errno 28 - No space)"), 'its disk is full');
  assert.equal(causeOf(1016, "Can't open file: 't' (errno: 24)"), 'it has too many open files');
});

test("does not mistake row data in an applier's error message for an OS error code", () => {
  assert.equal(causeOf(1062, "Duplicate entry 'errno 28' for key 'PRIMARY'"), undefined);
  assert.equal(causeOf(1030, 'Got error 194 from storage engine'), undefined);
});
