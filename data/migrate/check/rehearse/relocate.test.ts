import assert from 'node:assert/strict';
import { test } from 'node:test';
import { relocated } from './relocate.ts';

/** `$` marks where `shop` is the database. */
const STATEMENTS = [
  "SELECT shop.id, $.shop.id, $.f(shop.id), 'shop.t' FROM $.shop, $.t WHERE shop.id = 1",
  'SELECT 1 FROM ($.a shop JOIN $.b ON (shop.id = 1)) JOIN c ON shop.id, $.d ORDER BY 1, shop.id',
  'SELECT EXTRACT(DAY FROM shop.at), REPLACE(a, b, c), shop.id, (SELECT 1 FROM $.t) FROM shop',
  'INSERT $.shop (shop.id) VALUES (1) ON DUPLICATE KEY UPDATE shop.id = 2',
  'UPDATE $.shop SET shop.id = 1',
  "SELECT 1 FROM shop, JSON_TABLE(shop.doc, '' COLUMNS (n FOR ORDINALITY)) j",
  'CREATE VIEW $.v AS SELECT other.shop.id FROM other.shop',
  'CREATE TABLE t (id INT, FOREIGN KEY (id) REFERENCES $.p (id))',
];

test('replaces a database, but not a table, an alias or a string of the same name', () => {
  for (const sql of STATEMENTS)
    assert.equal(
      relocated(sql.replaceAll('$', 'shop'), (name) => (name === 'shop' ? 'x' : undefined)),
      sql.replaceAll('$', '`x`'),
    );
});
