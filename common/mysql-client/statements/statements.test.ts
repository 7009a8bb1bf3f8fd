import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkStatements } from './statements.ts';

test('detects a forbidden statement inside or after any kind of comment', () => {
  for (const sql of [
    '/*!99999 SELECT */ COMMIT',
    '/*!90000 SELECT */ COMMIT',
    '/*!90000 COMMIT */',
    '/*+ a */ COMMIT',
    "DO 1 --\x01'\n; COMMIT -- '",
  ])
    assert.throws(() => checkStatements(sql, 'write'), /cannot run "COMMIT"/, sql);
});

test('accepts harmless statements that resemble forbidden ones, such as a rollback to a savepoint', () => {
  for (const sql of [
    'rollback work to s',
    'CREATE /* a */ TEMPORARY TABLE t (a INT)',
    'SET CHARACTER SET utf8mb4',
    'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED',
    'SET @a.autocommit = @@autocommit',
  ])
    assert.doesNotThrow(() => checkStatements(sql, 'write'), sql);
});

test('omits string literals from the error message', () => {
  assert.throws(() => checkStatements("DO 1; set password='secret'", 'read'), /"set password=":/);
});
