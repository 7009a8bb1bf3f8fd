import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Addresses } from './client.ts';

test('an address that failed is tried last for ten seconds, and then first again', () => {
  let nowMs = 0;
  const addresses = new Addresses(['a', 'b'], () => nowMs);
  assert.deepEqual(addresses.inOrder(), ['a', 'b']);
  addresses.avoid('a');
  nowMs = 9999;
  assert.deepEqual(addresses.inOrder(), ['b', 'a']);
  nowMs = 10_000;
  assert.deepEqual(addresses.inOrder(), ['a', 'b']);
});

test('if both addresses have failed, the earlier failure is retried first', () => {
  let nowMs = 0;
  const addresses = new Addresses(['a', 'b'], () => nowMs);
  addresses.avoid('b');
  nowMs = 5000;
  addresses.avoid('a');
  assert.deepEqual(addresses.inOrder(), ['b', 'a']);
});
