import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  contains,
  containsText,
  count,
  formatGtidSet,
  intersection,
  ofServer,
  overlapsText,
  parseGtidSet,
  parseUnion,
  sameGtidSet,
  subtract,
  union,
  type GtidSet,
} from './set.ts';

/**
 * The `UUID` and `UUID:TAG` prefixes of the generated GTIDs. The reference model stores each GTID
 * as a string in a plain Set.
 */
const KEYS = [
  'aaaaaaaa-0000-0000-0000-000000000001',
  'aaaaaaaa-0000-0000-0000-000000000001:tag',
  'bbbbbbbb-0000-0000-0000-000000000002',
] as const;
const transaction = fc
  .tuple(fc.constantFrom(...KEYS), fc.integer({ min: 1, max: 12 }))
  .map(([key, number]) => `${key}:${number}`);
const transactions = fc.uniqueArray(transaction, { maxLength: 30 }).map((list) => new Set(list));

const toSet = (model: ReadonlySet<string>): GtidSet => parseGtidSet([...model].join(','));
const toModel = (set: GtidSet): Set<string> =>
  new Set(
    [...set].flatMap(([key, intervals]) =>
      intervals.flatMap(({ first, last }) =>
        Array.from({ length: last - first + 1 }, (_, index) => `${key}:${first + index}`),
      ),
    ),
  );

/**
 * A large GTID set stores its `UUID:TAG` keys in several blocks. This list has enough keys to
 * exercise that case. The test generates large sets with mostly equal blocks, large sets with
 * mostly different blocks, and small sets.
 */
const MANY = [KEYS[0], KEYS[2]].flatMap((uuid) =>
  Array.from({ length: 400 }, (_, index) => `${uuid}:t${index}`),
);
const largeModel = fc
  .tuple(
    fc.constantFrom([0, 800], [0, 800], [0, 400], [250, 650], [400, 800], [0, 0]),
    fc.constantFrom(1, 1, 2),
    fc.array(fc.tuple(fc.constantFrom(...MANY), fc.integer({ min: 1, max: 3 }))),
    transactions,
  )
  .map(([[from, to], number, flipped, more]) => {
    const model = new Set([...MANY.slice(from, to).map((key) => `${key}:${number}`), ...more]);
    for (const one of flipped.map((parts) => parts.join(':')))
      if (!model.delete(one)) model.add(one);
    return model;
  });

function check(set: GtidSet, model: ReadonlySet<string>): void {
  assert.deepEqual(toModel(set), model);
  assert.equal(count(set), model.size);
  assert.equal(set.size, new Map(set).size);
  assert.equal(formatGtidSet(set), formatGtidSet(new Map(set)));
  assert.equal(sameGtidSet(set, new Map(set)), true);
}

function checkOperations(a: Set<string>, b: Set<string>): void {
  const left = toSet(a);
  const right = parseGtidSet(formatGtidSet(toSet(b)).replaceAll(',', ',\n'));
  check(right, b);
  check(union(left, right), a.union(b));
  check(subtract(left, right), a.difference(b));
  check(intersection(left, right), a.intersection(b));
  check(union(subtract(left, right), intersection(right, left)), a);
  check(ofServer(left, KEYS[2]), new Set([...a].filter((one) => one.startsWith('b'))));
  assert.equal(contains(left, right), a.isSupersetOf(b));
  assert.equal(contains(union(left, right), right), true);
  const [leftText, rightText] = [[...a].join(','), formatGtidSet(right)];
  check(parseUnion([leftText, rightText]), a.union(b));
  assert.equal(containsText(left, rightText), a.isSupersetOf(b));
  assert.equal(containsText(union(left, right), leftText), true);
  assert.equal(overlapsText(left, rightText), !a.isDisjointFrom(b));
}

test('every set operation matches a reference model of individual GTIDs', async () => {
  await fc.assert(fc.property(transactions, transactions, checkOperations));
  await fc.assert(fc.property(largeModel, largeModel, checkOperations), { numRuns: 50 });
});
