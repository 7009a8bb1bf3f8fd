import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Problem } from '../http/errors.ts';
import { resource } from './fields-and-order.ts';

const responseFor = (id: number, body: unknown): unknown =>
  JSON.parse(resource.toJson({ id, ...resource.validate(body) }));

const FULL = {
  address: '1 First Street',
  suburb_name: 'Darley',
  property_type: 'house',
  bedrooms: 3,
  bathrooms: 1,
  carparks: 0,
  land_size: 612,
  price: 415000.5,
  sold_time: '2016-05-07T10:00:00+10:00',
  link: 'https://example.com/1',
};
const EMPTY = {
  suburb_name: null,
  property_type: null,
  bedrooms: null,
  bathrooms: null,
  carparks: null,
  land_size: null,
  price: null,
  sold_time: null,
  link: null,
};

function wrongFields(body: unknown, id?: number): readonly string[] {
  try {
    resource.validate(body, id);
  } catch (error) {
    assert.ok(error instanceof Problem);
    assert.equal(error.status, 422);
    return (error.details.errors ?? []).map(({ field }) => field).sort();
  }
  return [];
}
const wrong = (change: object): readonly string[] => wrongFields({ ...FULL, ...change });

test('the API returns all fields of a property as they were sent, with sold_time converted to UTC', () => {
  const expected = { id: 7, ...FULL, sold_time: '2016-05-07T00:00:00+00:00' };
  assert.deepEqual(responseFor(7, FULL), expected);
  const text = resource.toJson({ id: 7, ...resource.validate(FULL) });
  assert.equal(text, JSON.stringify(expected), 'in the order of the list');
});

test('every field except the address is optional and defaults to null', () => {
  for (const body of [{ address: 'x' }, { address: 'x', ...EMPTY }])
    assert.deepEqual(responseFor(1, body), { id: 1, address: 'x', ...EMPTY });
});

test('reports all invalid and unknown fields together', () => {
  const all = {
    address: '',
    suburb_name: 'x'.repeat(256),
    property_type: 7,
    bedrooms: -1,
    bathrooms: 1.5,
    carparks: 'two',
    land_size: Infinity,
    price: 0.001,
    sold_time: 'today',
    link: 'javascript:alert(1)',
    colour: 'red',
  };
  assert.deepEqual(wrong(all), Object.keys(all).sort());
  assert.deepEqual(wrongFields({}), ['address']);
  assert.deepEqual(wrong({ address: null }), ['address']);
  assert.throws(() => resource.validate({ bedrooms: 1.5 }), {
    message: 'address is required; bedrooms must be an integer from 0 to 4294967295',
  });
});

test('treats names such as __proto__ and constructor as unknown fields', () => {
  const body = '{"address":"x","__proto__":{"price":1},"constructor":1,"toString":2}';
  assert.deepEqual(wrongFields(JSON.parse(body)), ['__proto__', 'constructor', 'toString']);
  const hidden = JSON.parse('{"__proto__":{"address":"x"}}') as unknown;
  assert.deepEqual(wrongFields(hidden), ['__proto__', 'address']);
});

test('counts lengths in characters, as MySQL does, and rejects lone surrogates', () => {
  assert.deepEqual(wrong({ address: '🏠'.repeat(255) }), []);
  assert.deepEqual(wrong({ address: '🏠'.repeat(256) }), ['address']);
  const halves = { address: '\uD83C', suburb_name: 'a\uDFE0b', link: 'https://example.com/\uD83C' };
  assert.deepEqual(wrong(halves), ['address', 'link', 'suburb_name']);
});

test('a price has at most two decimal places and is stored exactly', () => {
  for (const price of [0, 0.01, 0.1, 1e2, 1234.56, 8_388_608.07, 9_999_999_999_999.99])
    assert.deepEqual(wrong({ price }), [], String(price));
  for (const price of [-0.01, 0.001, 1.005, 10_000_000_000_000, 'one', NaN, Infinity, true])
    assert.deepEqual(wrong({ price }), ['price'], String(price));
  const minusZero = responseFor(1, { address: 'x', price: -0 });
  assert.deepEqual(minusZero, { id: 1, address: 'x', ...EMPTY, price: 0 });
});

const NO_LINKS = [
  'example.com',
  '/a',
  'http://',
  'ftp://example.com',
  'http://exa mple.com',
  'http://example.com/<',
  `https://example.com/${'a'.repeat(255)}`,
];

test("a property's link field accepts only valid http and https URLs", () => {
  for (const link of ['http://example.com', 'HTTPS://example.com/a?b=c#d', 'http://[::1]:8000/'])
    assert.deepEqual(wrong({ link }), [], link);
  for (const link of NO_LINKS) assert.deepEqual(wrong({ link }), ['link'], link);
});

test('rejects a body that is not an object', () => {
  for (const body of [null, [], 'x', 7, true])
    assert.deepEqual(wrongFields(body), [''], JSON.stringify(body));
});

test('PUT accepts an id only if it matches the path, and POST accepts none', () => {
  assert.deepEqual(wrongFields({ address: 'x' }, 7), []);
  assert.deepEqual(wrongFields({ id: 7, address: 'x' }, 7), []);
  assert.deepEqual(wrongFields({ id: 8, address: 'x' }, 7), ['id']);
  assert.deepEqual(wrongFields({ id: '8', address: '' }, 7), ['address', 'id']);
  assert.deepEqual(wrongFields({ id: null, address: 'x' }, 7), ['id']);
  assert.deepEqual(wrong({ id: 7 }), ['id']);
});
