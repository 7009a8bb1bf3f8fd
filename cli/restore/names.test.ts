import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseName } from './names.ts';

test('parses names with and without backticks', () => {
  assert.deepEqual(parseName(' shop.order-lines ', 'table'), {
    database: 'shop',
    table: 'order-lines',
  });
  assert.deepEqual(parseName('`a.b`.`c``d`', 'table'), { database: 'a.b', table: 'c`d' });
  assert.deepEqual(parseName('old', 'table', 'shop'), { database: 'shop', table: 'old' });
  assert.deepEqual(parseName('shop', 'database'), { database: 'shop', table: undefined });
});

test('refuses incomplete, overlong and system names', () => {
  for (const text of ['orders', 'shop.', 'a.b.c', '', `shop.${'x'.repeat(65)}`])
    assert.throws(() => parseName(text, 'table'), /Expected DATABASE.TABLE/);
  assert.throws(() => parseName('shop.orders', 'database'), /not a valid database name/);
  assert.throws(() => parseName('mysql.user', 'table'), /system database/);
});
