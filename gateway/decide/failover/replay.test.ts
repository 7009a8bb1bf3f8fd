import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalogOf, described } from '../../testing/described.ts';
import type { Program } from '../schema/programs.ts';
import { mayForceId } from './replay.ts';

const AUDIT = 'INSERT INTO audit (of) VALUES (NEW.id)';
const trigger = (handle: string, timing: string, body: string): Program => ({
  schema: 's',
  kind: 'trigger',
  name: 'g',
  handle,
  timing,
  body,
  autoColumn: '1 id',
});
const catalog = catalogOf([
  trigger('early', 'BEFORE INSERT', AUDIT),
  trigger('late', 'AFTER INSERT', AUDIT),
  trigger('keyed', 'AFTER INSERT', AUDIT),
  trigger('keyed', 'BEFORE INSERT', 'SET NEW.id = 7'),
  trigger('tidy', 'BEFORE INSERT', "SET NEW.a = REPLACE(NEW.a, ' ', '')"),
  trigger('tidy', 'BEFORE DELETE', AUDIT),
  { schema: 's', kind: 'function', name: 'f', handle: 'f', body: AUDIT },
  { schema: 's', kind: 'view', name: 'v', handle: 'v', body: 'select `a` from `s`.`early`' },
]);
const UPSERT = 'ON DUPLICATE KEY UPDATE a = a';
const two = (duplicates: number) => ({
  affectedRows: 2n,
  info: `Records: 2  Duplicates: ${duplicates}  Warnings: 0`,
});

for (const [sql, expected, outcome] of [
  ['INSERT INTO t VALUES ()', true],
  ['INSERT INTO t VALUES (-1)', false, { insertId: 2n ** 64n - 1n }],
  ['UPDATE t SET n = LAST_INSERT_ID(n + 1)', false],
  ['REPLACE INTO t (a) VALUES (1)', false],
  ['INSERT IGNORE INTO t (a) VALUES (1)', true],
  ['INSERT IGNORE INTO t (a) VALUES (1), (2)', false, { warnings: 1 }],
  [`INSERT INTO t (a) VALUES (1) ${UPSERT}`, true],
  [`INSERT INTO t (a) VALUES (1) ${UPSERT}`, false, { affectedRows: 2n }],
  [`INSERT INTO t (a) VALUES (1) ${UPSERT}, id = LAST_INSERT_ID(id)`, false],
  [`INSERT INTO t (a) VALUES (1), (2) ${UPSERT}`, true, two(0)],
  [`INSERT INTO t (a) VALUES (1), (2) ${UPSERT}`, false, two(1)],
  [`INSERT INTO t (a) SELECT b FROM u ${UPSERT}`, false, two(0)],
  ['INSERT INTO early (a) VALUES (1)', false],
  ['INSERT INTO v (a) VALUES (1)', false],
  ['INSERT INTO t (a) VALUES (f())', false],
  ['INSERT INTO tidy VALUES (NULL, 1)', true],
  ['INSERT INTO late (a) VALUES (1)', true],
  ['INSERT INTO late (`id`, a) VALUES (DEFAULT, 1)', true],
  ['INSERT INTO late VALUES (NULL, 1)', true],
  ['INSERT INTO late VALUES (NULL IS NULL, 1)', false],
  ['INSERT INTO late (a, id) VALUES (NULL, 1)', false],
  ['INSERT INTO late SET a = 1', true],
  ['INSERT INTO late (id, a) VALUES (5, 1)', false],
  ['INSERT INTO late () VALUES (5, 1)', false],
  ['INSERT INTO late (SELECT 5, 1)', false],
  ['INSERT INTO keyed (a) VALUES (1)', false],
] as const)
  test(`replaying ${sql} after a failover ${expected ? 'forces' : 'does not force'} MySQL to reuse the original AUTO_INCREMENT ID`, () => {
    const statement = described(sql);
    const ok = { insertId: 5n, affectedRows: 1n, warnings: 0, info: '', ...outcome };
    assert.equal(mayForceId(statement, ok, catalog.namedBy(statement.names, 's')), expected);
  });
