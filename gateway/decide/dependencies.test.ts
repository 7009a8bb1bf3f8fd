import assert from 'node:assert/strict';
import { test } from 'node:test';
import { featuresOfTable, isSameZone } from './dependencies.ts';

const featuresOf = (expression: string, hasUnsigned = false) =>
  featuresOfTable({ expressions: [expression], timestamps: ['At'], hasUnsigned });

test('a table depends on the time zone only if an expression reads the value of a TIMESTAMP', () => {
  assert.deepEqual(featuresOf('cast(`At` as date)'), ['zone']);
  assert.deepEqual(featuresOf('from_unixtime(`n`)'), ['zone']);
  assert.deepEqual(featuresOf('(`At` is null)'), []);
  assert.deepEqual(featuresOf('(`n` >= 0)'), []);
});

test('a subtraction depends on sql_mode only beside an unsigned value', () => {
  assert.deepEqual(featuresOf('(`n` - 5)'), []);
  assert.deepEqual(featuresOf('(`n` - 5)', true), ['subtraction']);
  assert.deepEqual(featuresOf('(cast(`n` as unsigned) - 5)'), ['subtraction']);
});

test('the names of UTC count as one time zone', () => {
  assert.equal(isSameZone('UTC', '+00:00'), true);
  assert.equal(isSameZone('+00:00', 'Etc/UTC'), true);
  assert.equal(isSameZone('Europe/London', '+00:00'), false);
  assert.equal(isSameZone('SYSTEM', '+00:00'), false);
});
