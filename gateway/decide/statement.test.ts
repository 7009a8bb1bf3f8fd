import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describe } from './statement.ts';

const described = (sql: string, hasEscapes = true) =>
  describe(sql, { hasEscapes, isKnown: (name) => name === 'known' });

for (const [sql, kind, pin] of [
  ['/* app */ (SELECT 1) UNION (SELECT 2);', 'read'],
  ["SELECT ';', 'it''s', 'a\\'; DELETE', `@x` -- ; DROP", 'read'],
  ['WITH c AS (SELECT 1) SELECT * FROM t FOR UPDATE', 'read'],
  ['WITH c AS (SELECT 1) UPDATE t SET a = 1', 'write'],
  ["# note\nINSERT INTO t VALUES ('a@example.com')", 'write'],
  ['INSERT INTO t VALUES (); SELECT 1', 'batch'],
  ['INSERT INTO t VALUES (); COMMIT', 'other'],
  ['EXPLAIN ANALYZE DELETE t FROM t JOIN u', 'other'],
  ['COMMIT AND CHAIN', 'other'],
  ['ROLLBACK TO SAVEPOINT s', 'read'],
  ['/*!40101 SET NAMES utf8 */', 'set'],
  ['/*!999999 DELETE */ SELECT 1', 'read'],
  ["SET PASSWORD = 'x'", 'other'],
  ["CREATE USER 'a'@'%', b@localhost", 'ddl'],
  ['SELECT @@version, @known', 'read'],
  ['SELECT @unknown', 'read', 'a user variable'],
  ['SELECT @known := 2', 'read', 'a user variable'],
  ['SELECT a INTO @known FROM t', 'read', 'a user variable'],
  ['SET@a=NOW()', 'set', 'a user variable'],
  ["GRANT ALL ON d.* TO 'a'@'%'", 'other'],
  ['SET @a = NOW()', 'set', 'a user variable'],
  ["SET @a = 'text'", 'set'],
  ["select get_lock ('a', 1)", 'read', 'a named lock'],
  ['DO 1; CREATE TEMPORARY TABLE t (a INT)', 'other', 'a temporary table'],
  ['CALL p()', 'other', 'a stored procedure'],
  ['FLUSH TABLES WITH READ LOCK', 'other', 'a lock on the instance'],
  ["DO `GET_LOCK`('a', 1)", 'read', 'a named lock'],
  ['SHOW TABLES WHERE @a := 1', 'read', 'a user variable'],
  ['CREATE TABLE t SELECT @a := 1', 'ddl', 'a user variable'],
  ['GET DIAGNOSTICS @known = NUMBER', 'other', 'a user variable'],
  ['CREATE USER a IDENTIFIED BY RANDOM PASSWORD', 'other'],
  ["CREATE FUNCTION f() RETURNS INT RETURN GET_LOCK('a', 0)", 'ddl', 'a stored program'],
  ["SET sql_mode = (SELECT CONCAT(@@sql_mode, ',ANSI'))", 'set'],
  ['SET sort_buffer_size = mine()', 'set', 'a function called by SET'],
  ['SET NAMES latin1 COLLATE latin1_bin, character_set_results = NULL', 'set', 'its collation'],
] as const)
  test(`${JSON.stringify(sql)} is ${kind}${pin === undefined ? '' : `, with ${pin}`}`, () => {
    const statement = described(sql);
    assert.deepEqual([statement.kind, statement.pin], [kind, pin]);
  });

test('a collation that session tracking omits is read from the text', () => {
  assert.deepEqual(
    [
      "SET NAMES 'latin1' COLLATE `latin1_bin`, time_zone = 'UTC'",
      'SET NAMES latin1 -- NAMES latin1 COLLATE latin1_bin',
      "SET time_zone = CAST('UTC' AS CHAR CHARACTER SET latin1)",
      'SET CHARSET latin1',
    ].map((sql) => described(sql).collation),
    [
      'NAMES latin1 COLLATE latin1_bin',
      undefined,
      undefined,
      'collation_connection = @@collation_database',
    ],
  );
});

test('a backslash ends no string under NO_BACKSLASH_ESCAPES', () => {
  const sql = "INSERT INTO t VALUES ('\\'); COMMIT -- ')";
  assert.deepEqual([described(sql).kind, described(sql, false).kind], ['write', 'other']);
});

test('ROW_COUNT() depends on an earlier query only in the first statement', () => {
  assert.deepEqual(described('SELECT ROW_COUNT()').uses, ['rowCount']);
  assert.deepEqual(described('DELETE FROM t; SELECT ROW_COUNT()').uses, []);
});

test('names of columns and tables are not taken for diagnostics', () => {
  for (const sql of ['UPDATE job SET row_count = 1, error_count = 0', 'SHOW COLUMNS FROM errors'])
    assert.deepEqual(described(sql).uses, []);
  for (const sql of ['SHOW COUNT(*) ERRORS', 'SELECT @@session.warning_count'])
    assert.deepEqual(described(sql).uses, ['warnings']);
});
