import assert from 'node:assert/strict';
import { test } from 'node:test';
import { described, slicesOf } from '../../testing/described.ts';

const UNKNOWN = 'a statement that the gateway does not know';
const STATE = 'an inspection';

for (const [sql, kind, pin] of [
  ['/* app */ (SELECT 1) UNION (SELECT 2);', 'read'],
  ["SELECT ';', 'it''s', 'a\\'; DELETE', `@x` -- ; DROP", 'read'],
  ['WITH c AS (SELECT 1) SELECT * FROM t FOR UPDATE', 'read'],
  ['WITH c AS (SELECT 1) UPDATE t SET a = 1', 'write'],
  ["# note\nINSERT INTO t VALUES ('a@example.com')", 'write'],
  ['INSERT INTO t VALUES (); SELECT 1', 'batch'],
  ['INSERT INTO t VALUES (); COMMIT', 'other'],
  ['EXPLAIN ANALYZE DELETE t FROM t JOIN u', 'read'],
  ['COMMIT AND CHAIN', 'other'],
  ['ROLLBACK TO SAVEPOINT s', 'read'],
  ['/*!40101 SET NAMES utf8 */', 'set'],
  ['/*!999999 DELETE */ SELECT 1', 'read'],
  ["SET PASSWORD = 'x'", 'other'],
  ["CREATE USER 'a'@'%', b@localhost", 'ddl'],
  ['SELECT @@version, @known', 'read'],
  ['SELECT @known := 2', 'read', STATE],
  ['SELECT a INTO @known FROM t', 'read', STATE],
  ['SET@a=NOW()', 'set', STATE],
  ["GRANT ALL ON d.* TO 'a'@'%'", 'other'],
  ['SET @a = NOW()', 'set', STATE],
  ["SET @a = 'text'", 'set', STATE],
  ["select get_lock ('a', 1)", 'read', STATE],
  ['DO 1; CREATE TEMPORARY TABLE t (a INT)', 'other', STATE],
  ['CREATE TEMPORARY TABLE event AS SELECT * FROM event', 'other', STATE],
  ["CREATE TABLE event SELECT GET_LOCK('a', 0)", 'other', STATE],
  ['CREATE TABLE `temporary` (a INT)', 'ddl'],
  ['CREATE TABLE a TABLE b', 'other'],
  ['CREATE OR REPLACE DEFINER = event@localhost SQL SECURITY INVOKER VIEW v AS SELECT 1', 'ddl'],
  ['INSERT INTO get_lock (a) VALUES (1)', 'write'],
  ['INSERT INTO t VALUES (1); -- a comment has its own OK', 'batch'],
  ['START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT', 'other'],
  ['COMMIT WORK AND NO CHAIN NO RELEASE', 'commit'],
  ['SET @@session.`session_track_gtids` = ?', 'set', 'its own session tracking'],
  ['SET @@transaction_read_only = 1', 'set', 'a variable for the next transaction'],
  ["BINLOG 'AA=='", 'other', UNKNOWN],
  ['CREATE SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (PORT 1)', 'other', UNKNOWN],
  ["DO GET_LOCK 1.e('a', 0)", 'other', UNKNOWN],
  ['CALL p()', 'other', STATE],
  ['FLUSH TABLES WITH READ LOCK', 'other', STATE],
  ["DO `GET_LOCK`('a', 1)", 'read', STATE],
  ['SHOW TABLES WHERE @a := 1', 'read', STATE],
  ['CREATE TABLE t SELECT @a := 1', 'other', STATE],
  ['GET DIAGNOSTICS @known = NUMBER', 'read', STATE],
  ['CREATE USER a IDENTIFIED BY RANDOM PASSWORD', 'other'],
  ["CREATE FUNCTION f() RETURNS INT RETURN GET_LOCK('a', 0)", 'ddl'],
  ["SET sql_mode = (SELECT CONCAT(@@sql_mode, ',ANSI'))", 'set'],
  ['SET sort_buffer_size = mine()', 'set', STATE],
  ['SET NAMES latin1 COLLATE latin1_bin, character_set_results = NULL', 'set', 'its collation'],
  ["SET NAMES latin1 COLLATE latin1_bin; SET time_zone = 'UTC'", 'batch'],
  ['SET NAMES latin1 COLLATE latin1_bin; SET NAMES ascii', 'batch', 'its collation'],
  ['DO 1; SET autocommit = 1', 'other'],
  ["SET sql_mode = ''; DO 'a\\b'", 'other', 'a query that changes its own sql_mode'],
] as const)
  test(`${JSON.stringify(sql)} is classified as ${kind}${pin === undefined ? '' : `, with ${pin}`}`, () => {
    const statement = described(sql);
    assert.deepEqual(
      [statement.kind, statement.pin ?? (statement.leavesState ? STATE : undefined)],
      [kind, pin],
    );
  });

test("the gateway parses the new collation from a SET statement when MySQL's session tracking would not report the change", () => {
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

test('a backslash does not escape a quote under NO_BACKSLASH_ESCAPES', () => {
  const sql = "INSERT INTO t VALUES ('\\'); COMMIT -- ')";
  assert.deepEqual([described(sql).kind, described(sql, false).kind], ['write', 'other']);
});

test('in a multi-statement query, only a ROW_COUNT() in the first statement depends on the previous query', () => {
  assert.deepEqual(described('SELECT ROW_COUNT()').uses, ['rowCount']);
  assert.deepEqual(described('DELETE FROM t; SELECT ROW_COUNT()').uses, []);
});

test('a column or table with a name such as row_count or errors is not mistaken for ROW_COUNT() or SHOW ERRORS', () => {
  for (const sql of [
    'UPDATE job SET row_count = 1, error_count = 0',
    'SHOW COLUMNS FROM errors',
    'CREATE TABLE t (a INT, KEY `row_count` (a))',
  ])
    assert.deepEqual(described(sql).uses, []);
  for (const sql of ['SHOW COUNT(*) ERRORS', 'SELECT @@session.warning_count'])
    assert.deepEqual(described(sql).uses, ['warningCount']);
});

test('a CREATE PROCEDURE with semicolons in its body gets two classifications: as a single statement, and as a multi-statement query', () => {
  const { kind, leavesState, ifSingle } = described(
    'CREATE PROCEDURE p() BEGIN DO 1; CALL q(); END',
  );
  assert.deepEqual(
    [kind, leavesState, ifSingle?.kind, ifSingle?.leavesState],
    ['other', true, 'ddl', false],
  );
});

test('classifying a long statement reads all of its text, and yields control after every 32 KiB', () => {
  const sql = `INSERT INTO t VALUES ${"(1, 'a'),".repeat(120_000)} (@n := 1, '')`;
  assert.equal([...slicesOf(sql)].length, 32);
  assert.equal(described(sql).leavesState, true);
});

test('a comment after the semicolon does not hide what a prepared statement assigns or binds', () => {
  const { assignsVariable, bindsResults } = described(
    'SELECT @a := 1 WHERE ROW_COUNT() > 0; -- note',
  );
  assert.deepEqual([assignsVariable, bindsResults], [true, true]);
});
