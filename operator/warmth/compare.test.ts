import assert from 'node:assert/strict';
import { test } from 'node:test';
import { coldAmong, warmthOf } from './compare.ts';

const pages = (tables: Record<string, number>) => new Map(Object.entries(tables));

test("pages of other tables do not make up for the primary's pages that a replica lacks", () => {
  const primary = pages({ hot: 300, small: 100 });
  assert.equal(warmthOf(pages({ hot: 100, small: 900, other: 900 }), primary), 0.5);
  assert.equal(warmthOf(pages({}), pages({})), undefined);
});

test('a replica is cold only if the difference is large, in pages and as a share', () => {
  const coldWith = (all: number, a: number, b: number) =>
    coldAmong(
      new Map([
        ['a', pages({ t: a })],
        ['b', pages({ t: b })],
      ]),
      pages({ t: all }),
    );
  assert.deepEqual(coldWith(50_000, 10_000, 40_000), ['a']);
  assert.deepEqual(coldWith(50_000, 37_000, 40_000), []);
  assert.deepEqual(coldWith(900, 0, 900), []);
});
