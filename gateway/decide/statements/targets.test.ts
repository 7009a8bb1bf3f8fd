import assert from 'node:assert/strict';
import { test } from 'node:test';
import { effectsOf } from '../schema/effects.ts';

const TABLES = new Set(['a', 'b', 'c']);

for (const [sql, written, changed] of [
  ['INSERT INTO a SELECT * FROM b', 'a', ''],
  ['INSERT a VALUES (REPLACE(b, 1, 2)) ON DUPLICATE KEY UPDATE c = 1', 'a', 'a'],
  ['UPDATE (a JOIN (SELECT 1 WHERE 1) d) JOIN b SET c = 1', 'a b', 'a b'],
  ['DELETE FROM shop.`a` WHERE n IN (TABLE b); SELECT * FROM c FOR UPDATE OF c', 'a', 'a'],
  ["LOAD DATA INFILE 'f' REPLACE INTO TABLE a", 'a', 'a'],
  ['IF b THEN REPLACE a SET n = 1; ELSE INSERT c SET n = 1; END IF', 'a c', 'a'],
] as const)
  test(`finds the tables that this writes: ${sql}`, () => {
    const { targets } = effectsOf(sql);
    assert.deepEqual(
      [targets.written, targets.changed].map((names) => [...names.intersection(TABLES)].join(' ')),
      [written, changed],
    );
  });

for (const [sql, updated] of [
  ['UPDATE a JOIN b ON a.n = b.n SET a.n = 1', 'a'],
  ['UPDATE a x JOIN shop.b AS y ON x.n = y.n, c SET y.n = x.n', 'b'],
  ['UPDATE a PARTITION (p, q) x, b, c SET x.n = 1, shop.c.n = 2', 'a c'],
  ['UPDATE (a JOIN b y ON 1) JOIN c SET y.n = 1', 'a b'],
  ['UPDATE a, b SET a.n = 1, m = 2', 'a b'],
] as const)
  test(`finds the tables whose columns this assigns: ${sql}`, () => {
    assert.equal(
      [...TABLES.intersection(effectsOf(sql).targets.updated)].toSorted().join(' '),
      updated,
    );
  });
