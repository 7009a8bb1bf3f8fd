import assert from 'node:assert/strict';
import { test } from 'node:test';
import { featuresOfTable } from './dependencies.ts';

const featuresOf = (expression: string, hasUnsigned = false) =>
  featuresOfTable({ expressions: [expression], timestamps: ['At'], texts: ['note'], hasUnsigned });

test('a table depends on the time zone only if an expression reads a TIMESTAMP, or a time from text', () => {
  assert.deepEqual(featuresOf('cast(`At` as date)'), ['zone']);
  assert.deepEqual(featuresOf('from_unixtime(`n`)'), ['zone']);
  assert.deepEqual(featuresOf('`local` as timestamp'), ['zone']);
  assert.deepEqual(featuresOf('left(`note`,25) as datetime'), ['zone']);
  assert.deepEqual(featuresOf('left(`note`,25) as varchar'), []);
  assert.deepEqual(featuresOf('cast(`local` as date) as date'), []);
  assert.deepEqual(featuresOf('(`At` is null)'), []);
  assert.deepEqual(featuresOf('(`n` >= 0)'), []);
});

test('a subtraction depends on sql_mode only beside an unsigned value', () => {
  assert.deepEqual(featuresOf('(`n` - 5)'), []);
  assert.deepEqual(featuresOf('(`n` - 5)', true), ['subtraction']);
  assert.deepEqual(featuresOf('(cast(`n` as unsigned) - 5)'), ['subtraction']);
});
