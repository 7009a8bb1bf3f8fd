import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Addresses } from './client.ts';

test('the load client gives a failed server address the lowest priority for ten seconds, and then prefers that address again', () => {
  let nowMs = 0;
  const addresses = new Addresses(['a', 'b'], () => nowMs);
  assert.deepEqual(addresses.inOrder(), ['a', 'b']);
  addresses.avoid('a');
  nowMs = 9999;
  assert.deepEqual(addresses.inOrder(), ['b', 'a']);
  nowMs = 10_000;
  assert.deepEqual(addresses.inOrder(), ['a', 'b']);
});

test('if both server addresses have failed, the load client first retries the one that failed earlier', () => {
  let nowMs = 0;
  const addresses = new Addresses(['a', 'b'], () => nowMs);
  addresses.avoid('b');
  nowMs = 5000;
  addresses.avoid('a');
  assert.deepEqual(addresses.inOrder(), ['b', 'a']);
});
