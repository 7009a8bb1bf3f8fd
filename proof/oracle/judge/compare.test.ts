import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Comparison } from './compare.ts';

/** The stock server has allocated 10012 without committing it. */
const comparison = () =>
  new Comparison([
    ['table rows', '`t` [10011,"d"]'],
    ['table rows', '`t` [10013,"e"]'],
    ['table definition', '`t`: CREATE TABLE `t` (`id` int AUTO_INCREMENT)'],
  ]);

const accepts = (one: Comparison, stock: number, gateway: number, isAfterFault = true) =>
  !one.difference([['insert ID', `${stock}`]], [['insert ID', `${gateway}`]], isAfterFault);

test("an ID may be lower than the stock server's only after a fault, and only by the uncommitted IDs", () => {
  assert.equal(accepts(comparison(), 10013, 10012), true);
  assert.equal(accepts(comparison(), 10013, 10012, false), false);
  assert.equal(accepts(comparison(), 10013, 10011), false);
  assert.equal(accepts(comparison(), 10013, 10014), false);
  assert.equal(accepts(comparison(), 10012, 10011), false);
});

test('an ID that the client has seen cannot change', () => {
  const one = comparison();
  assert.equal(accepts(one, 10013, 10013, false), true);
  assert.equal(accepts(one, 10013, 10012), false);
});
