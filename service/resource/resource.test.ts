import assert from 'node:assert/strict';
import { test } from 'node:test';
import { count } from './field-types.ts';
import { type Resource, defineResource } from './resource.ts';

const hotels = (name: string): Resource =>
  defineResource({ name, plural: 'hotels', sortedBy: 'stars', fields: { stars: count('Stars.') } });

test('in a list sorted by an integer field, 0 sorts after NULL', () => {
  const { orderOf, followed } = hotels('hotel');
  assert.deepEqual([null, 0, 1, '5'].map(orderOf), [0, 1, 2, 6]);
  assert.equal(followed.order, 'COALESCE(ROW.`stars` + 1, 0)');
});

test('rejects a resource name that is not a valid MySQL identifier', () => {
  assert.throws(() => hotels('grand-hotel'), /^Error: grand-hotel is not a valid MySQL identifier/);
});

test('rejects a shard number that is not a non-negative integer', () => {
  for (const shard of [-1, 1.5, Number.NaN])
    assert.throws(() => defineResource({ ...hotels('hotel'), shard }), /must be a whole number/);
});
