import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resource } from '../../service/property/fields-and-order.ts';
import { seedRow } from './rows.ts';

test("a generated sample row depends only on the random seed and the row's index, not on the order of generation", () => {
  assert.deepEqual(seedRow(1, 0), {
    address: '131 Harbour Road, Westhaven',
    suburb_name: 'Westhaven',
    property_type: 'house',
    bedrooms: 2,
    bathrooms: 1,
    carparks: 1,
    land_size: 523,
    price: null,
    sold_time: '2022-04-15 00:00:00',
    link: 'https://example.com/property/1-0',
  });
  assert.deepEqual(seedRow(1, 5000), seedRow(1, 5000));
  assert.notDeepEqual(seedRow(1, 1), seedRow(2, 1));
});

test("every seeded property passes the API's validation", () => {
  for (let index = 0; index < 2000; index += 1) {
    const { id: _id, ...body } = JSON.parse(resource.toJson({ id: 1, ...seedRow(7, index) }));
    resource.validate(body);
  }
});

test('seeded rows cover all property types, and only a few lack a sold_time', () => {
  const rows = Array.from({ length: 5000 }, (_, index) => seedRow(1, index));
  const kinds = Object.groupBy(rows, (row) => row.property_type ?? '');
  assert.deepEqual(Object.keys(kinds).sort(), ['house', 'land', 'townhouse', 'unit']);
  const unsold = rows.filter((row) => row.sold_time === null).length;
  assert.ok(unsold > 75 && unsold < 225, `${unsold} of 5000`);
  assert.ok(new Set(rows.map((row) => row.address)).size > 4900);
});
