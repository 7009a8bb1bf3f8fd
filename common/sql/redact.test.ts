import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redacted } from './redact.ts';

test('ends a statement before the first value that may be a password', () => {
  for (const [sql, shown] of [
    ["CREATE USER 'a'@'%' IDENTIFIED BY 'x'", "CREATE USER 'a'@'%' IDENTIFIED BY "],
    ['alter user a identified/**/by"x" replace "y"', 'alter user a identified/**/by'],
    ['CREATE USER a IDENTIFIED WITH p AS 0x2441', 'CREATE USER a IDENTIFIED WITH p AS '],
    ["SET PASSWORD = 'x'", 'SET PASSWORD = '],
    [
      "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD='x'",
      'CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD=',
    ],
    [
      "PREPARE s FROM 'CREATE USER a IDENTIFIED BY ''x'''",
      "PREPARE s FROM 'CREATE USER a IDENTIFIED BY ",
    ],
    ["INSERT INTO u (pwd) VALUES ('x", 'INSERT INTO u (pwd) VALUES ('],
    ["SELECT 'user=a;password=x'", "SELECT 'user=a;password="],
    ["SELECT AES_ENCRYPT(a, 'x')", 'SELECT AES_ENCRYPT(a, '],
  ] as const)
    assert.equal(redacted(sql), `${shown}<redacted>`);
});

test('keeps other values, and cuts a long statement', () => {
  assert.equal(redacted("UPDATE t SET a = 'b' WHERE id = 5"), "UPDATE t SET a = 'b' WHERE id = 5");
  assert.equal(redacted('x'.repeat(5000)), `${'x'.repeat(1000)}…`);
});

test('hides a value that precedes the sensitive word', () => {
  assert.equal(redacted("SELECT 'x' AS password"), 'SELECT <redacted>');
  assert.equal(redacted("UPDATE t SET pass = 'x'"), 'UPDATE t SET pass = <redacted>');
});
