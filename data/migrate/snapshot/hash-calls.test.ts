import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withBuiltInHashCalls } from './hash-calls.ts';

test('writes the hash calls of a MySQL 9.7 view as 8.0 does, and changes nothing else', () => {
  const loadable =
    "select sha1(md5('é' AS `'é'`) AS `md5('é')`) AS `sha1(x)`,'sha1(c AS `c`)' AS `b`";
  const builtIn = "select sha(md5('é')) AS `sha1(x)`,'sha1(c AS `c`)' AS `b`";
  assert.equal(withBuiltInHashCalls(loadable), builtIn);
  assert.equal(withBuiltInHashCalls(builtIn), builtIn);
});
