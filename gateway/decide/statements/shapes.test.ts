import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_DIALECT } from '../../../common/sql/tokenizer.ts';
import { described } from '../../testing/described.ts';
import { Shapes } from './shapes.ts';

const through = (shapes: Shapes, sql: string, hasEscapes = true) =>
  shapes.describe(Buffer.from(sql), { ...DEFAULT_DIALECT, hasEscapes });

test('queries that differ only in their literals and comments share one cached classification', () => {
  const shapes = new Shapes();
  assert.equal(
    through(shapes, "INSERT INTO t VALUES (1, 'a');"),
    through(shapes, "/* trace */ INSERT INTO t VALUES (2.5,'b;c');"),
  );
});

test('queries with different meanings never share a cached classification', () => {
  const shapes = new Shapes();
  const queries = [
    ['KILL 1', 'KILL 2'],
    ['SHOW WARNINGS LIMIT 1', 'SHOW WARNINGS LIMIT 2'],
    ["SELECT 1; SET NAMES utf8 COLLATE 'a'", "SELECT 1; SET NAMES utf8 COLLATE 'b'"],
    ['SELECT 1;', 'SELECT 1; -- comment'],
    ["SELECT @@session.'a'", "SELECT @@session.'identity'"],
    ["SELECT @'a'", "SELECT @'b'"],
    ['SELECT a b', 'SELECT ab', 'SELECT t.1e5', 'SELECT t.1e6'],
    ['SELECT 1', 'SELECT /*!90000 1 */', 'SELECT /*! 1', 'SELECT 1 /*! FOR UPDATE */'],
    ['SELECT /*+ a */ 1', 'SELECT /*+ SET_VAR(timestamp = 1) */ 1'],
    ['INSERT INTO t VALUES (1)', 'INSERT INTO t VALUES (NULL)'],
    [String.raw`SELECT 'a\', NOW() -- '`],
  ].flat();
  for (const hasEscapes of [true, false])
    for (const sql of queries)
      assert.deepEqual(through(shapes, sql, hasEscapes), described(sql, hasEscapes), sql);
});

test('the cache of query classifications evicts entries when it is full', () => {
  const shapes = new Shapes();
  const first = through(shapes, 'SELECT a');
  for (let index = 0; index < 2000; index += 1)
    through(shapes, `SELECT ${'a'.repeat(200)}${index}`);
  assert.notEqual(through(shapes, 'SELECT a'), first);
});
