import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalogOf, described } from '../testing/described.ts';
import type { Program } from './schema/programs.ts';
import { isSafeToRepeat } from './warming.ts';

const program = (kind: Program['kind'], name: string, body: string): Program => ({
  schema: 'shop',
  name,
  kind,
  handle: name,
  body,
});

const CATALOG = catalogOf([
  program('view', 'totals', 'select sum(`shop`.`t`.`n`) AS `n` from `shop`.`t`'),
  program('view', 'locking', "select get_lock('x',0) AS `held` from `shop`.`t`"),
  program('view', 'nested', 'select `locking`.`held` AS `held` from `shop`.`locking`'),
  program('view', 'calling', 'select send_mail(`shop`.`t`.`n`) AS `n` from `shop`.`t`'),
  program('view', 'shared', 'select `shop`.`t`.`n` AS `n` from `shop`.`t` for share'),
  program('function', 'lead', 'RETURN 1'),
  program('trigger', 'u', "DO GET_LOCK('x', `lead`(1))"),
]);

const isRepeated = (sql: string, schema = 'shop') =>
  isSafeToRepeat(described(sql), sql, CATALOG, schema);

for (const sql of [
  'SELECT SUM(n) FROM t WHERE id IN (1, 2, ?)',
  "SELECT n FROM t WHERE name = 'FOR UPDATE; GET_LOCK()' ORDER BY n LIMIT 3;",
  'WITH x AS (SELECT n FROM t) SELECT /*+ NO_ICP(t) */ * FROM x JOIN u USING (n)',
  'TABLE totals',
])
  test(`warming repeats ${sql}`, () => assert.equal(isRepeated(sql), true));

for (const sql of [
  'SELECT 1',
  'SHOW TABLES FROM shop',
  'EXPLAIN ANALYZE SELECT * FROM t',
  'SELECT * FROM t FOR UPDATE',
  'SELECT * FROM t WHERE n IN (SELECT n FROM u LOCK IN SHARE MODE)',
  'SELECT * FROM t; SELECT * FROM u',
  'WITH x AS (SELECT 1) DELETE FROM t',
  "SELECT * FROM t INTO OUTFILE '/tmp/t'",
  'SELECT @n := n FROM t',
  'SELECT n FROM t WHERE id = @id',
  "SELECT GET_LOCK('x', 0) FROM t",
  'SELECT SLEEP(n) FROM t',
  'SELECT f(n) FROM t',
  'SELECT shop.sum(n) FROM t',
  'SELECT `lead`(n) FROM t',
  'SELECT /*+ MAX_EXECUTION_TIME(0) */ * FROM t',
  'SELECT * FROM t /*!90700 FOR SHARE */',
  'SELECT * FROM information_schema.innodb_buffer_page',
  ...['locking', 'nested', 'calling', 'shared'].map((view) => `SELECT * FROM ${view}`),
])
  test(`warming does not repeat ${sql}`, () => assert.equal(isRepeated(sql), false));

test('warming repeats nothing in a system schema', () => {
  assert.equal(isRepeated('SELECT * FROM innodb_buffer_page', 'INFORMATION_SCHEMA'), false);
});
