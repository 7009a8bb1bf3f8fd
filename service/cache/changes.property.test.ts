import assert from 'node:assert/strict';
import { test } from 'node:test';
import { array, assert as check, constantFrom, double, nat, property } from 'fast-check';
import { resource } from '../property/fields-and-order.ts';
import { type Change, affects } from './changes.ts';
import { KEYS, type Rows, applied, pageOf, someChange } from './testing/properties.ts';

/** Generates a sequence of changes, with the rows before and after each, from random numbers. */
function history(
  chances: readonly number[],
): readonly { readonly before: Rows; readonly change: Change; readonly after: Rows }[] {
  let at = 0;
  const random = (): number => chances[(at += 1) % chances.length] ?? 0;
  let rows: Rows = new Map();
  return Array.from({ length: 30 }, (_, index) => {
    const before = rows;
    const change = someChange(before, index + 1, random);
    rows = applied(before, change);
    return { before, change, after: rows };
  });
}

const chance = double({ min: 0, max: 1, maxExcluded: true, noNaN: true });
const chances = array(chance, { minLength: 40, maxLength: 90 });

test('a cached response is still correct after any row change for which affects() is false', async () => {
  const seen = { affected: 0, spared: 0, needless: 0 };
  await check(
    property(chances, constantFrom(...KEYS), (drawn, key) => {
      for (const { before, change, after } of history(drawn)) {
        const page = pageOf(key, before);
        const next = pageOf(key, after);
        const isOther = page.shows !== next.shows;
        const isAffected = affects(change, page.extent);
        const shown = `${next.shows} of ${page.shows}`;
        assert.ok(isAffected || !isOther, `${key}: ${JSON.stringify(change)} makes ${shown}`);
        if (isOther) seen.affected += 1;
        else seen[isAffected ? 'needless' : 'spared'] += 1;
      }
    }),
    { numRuns: 3000, seed: 7 },
  );
  assert.ok(seen.affected > 5000 && seen.spared > 20_000, JSON.stringify(seen));
});

test('if no single row change invalidates a cached response, the response is still correct after all of those changes', async () => {
  await check(
    property(chances, constantFrom(...KEYS), nat(29), (drawn, key, from) => {
      const steps = history(drawn).slice(from);
      const first = steps[0]?.before ?? new Map();
      const { shows, extent } = pageOf(key, first);
      // Skip the changes that do affect the response, as if the feed had not delivered them yet.
      const others = steps
        .filter(({ change }) => !affects(change, extent))
        .reduce((rows, { change }) => applied(rows, change), first);
      assert.equal(pageOf(key, others).shows, shows);
    }),
    { numRuns: 3000, seed: 7 },
  );
});

test('orderOf maps timestamps to numbers that sort in the same order as in MySQL', () => {
  const texts = [
    null,
    '1000-01-01 00:00:00',
    '2016-05-07 00:00:00',
    '2016-05-07 00:00:01',
    '2016-10-01 00:00:00',
    '9999-12-31 23:59:59',
  ];
  assert.deepEqual(
    texts.map(resource.orderOf),
    [0, 10000101000000, 20160507000000, 20160507000001, 20161001000000, 99991231235959],
  );
});
