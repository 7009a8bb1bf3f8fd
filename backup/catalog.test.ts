import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type BinlogFile,
  type Catalog,
  type Copy,
  type Target,
  copiesToKeep,
  gapsOf,
  needsCopy,
  plansFor,
  rangesOf,
  stateBefore,
} from './catalog.ts';

const UUID = 'bacdfb65-fa37-11f1-ad04-02fc00000001';
const HOUR = 3600 * 1000;
const at = (hour: number): number => Date.parse('2026-12-17T00:00:00Z') + hour * HOUR;

/** @param hours of its first and last transaction */
const file = (name: string, numbers: string, hours: readonly [number, number]): BinlogFile => ({
  name,
  bytes: 1000,
  gtids: `${UUID}:${numbers}`,
  from: at(hours[0]),
  to: at(hours[1]),
});
const copy = (snapshot: string, last: number, hour: number): Copy => ({
  snapshot,
  takenAt: at(hour),
  provenAt: at(hour),
  executed: `${UUID}:1-${last}`,
  bytes: 1,
});

/** Two copies; transactions 301 to 400 are lost, from 4 to 6 o'clock. */
const CATALOG: Catalog = {
  format: 1,
  cluster: 'c',
  mysql: '9.7.4',
  epoch: 3,
  undone: '',
  sections: [
    {
      before: `${UUID}:1-50`,
      until: at(4),
      files: [file('a', '51-200', [0, 2]), file('b', '201-300', [2, 4])],
    },
    { before: `${UUID}:1-400`, until: at(9), files: [file('c', '401-500', [6, 8])] },
  ],
  copies: [copy('first', 100, 1), copy('second', 450, 7)],
};

/** The copy of each way, and its binlogs. */
const ways = (target: Target, catalog = CATALOG): readonly (readonly string[])[] =>
  plansFor(catalog, target).map(({ copy: { snapshot }, files }) => [
    snapshot,
    ...files.map(({ name }) => name),
  ]);

test('what can be restored ends at a gap, and begins again with the next copy', () => {
  assert.deepEqual(rangesOf(CATALOG), [
    { from: at(1), to: at(4) },
    { from: at(7), to: at(9) },
  ]);
});

test('a gap stays open until a copy follows it', () => {
  assert.deepEqual([gapsOf(CATALOG), needsCopy(CATALOG)], [[{ from: at(4), to: at(7) }], false]);
  const open = { ...CATALOG, copies: CATALOG.copies.slice(0, 1) };
  assert.deepEqual([gapsOf(open), needsCopy(open)], [[{ from: at(4), to: null }], true]);
});

test('binlogs do not continue a copy with undone transactions, or of another variant', () => {
  const undone = { ...CATALOG, undone: `${UUID}:450` };
  const other = { ...CATALOG, copies: [{ ...copy('held', 450, 7), variant: 'other' }] };
  for (const catalog of [undone, other]) {
    assert.deepEqual([ways({ at: at(8) }, catalog), needsCopy(catalog)], [[], true]);
  }
});

test('a restore takes the last copy before its target, and the binlogs up to it', () => {
  assert.deepEqual(ways('newest'), [['second', 'c']]);
  assert.deepEqual(ways({ at: at(8.5) }), [['second', 'c']]);
  assert.deepEqual(ways({ at: at(3) }), [['first', 'a', 'b']]);
  assert.deepEqual(ways({ at: at(1.5) }), [['first', 'a']]);
  assert.deepEqual(ways({ before: `${UUID}:250` }), [['first', 'a', 'b']]);
  assert.deepEqual(ways({ before: `${UUID}:150` }), [['first', 'a']]);
});

test('nothing leads into a gap, before the first copy or behind the end', () => {
  const hours = [0.5, 5, 6.5, 10].map((hour) => ({ at: at(hour) }));
  const numbers = [60, 420, 999].map((number) => ({ before: `${UUID}:${number}` }));
  for (const target of [...hours, ...numbers]) assert.deepEqual(ways(target), []);
});

test('a transaction is named as it is shown, and nothing else is taken for one', () => {
  assert.deepEqual(stateBefore(`${UUID.toUpperCase()}:7`), { before: `${UUID}:7` });
  assert.deepEqual(stateBefore(`${UUID}:G1_0:7`), { before: `${UUID}:g1_0:7` });
  for (const text of ['2026-12-17T10:17:10Z', `${UUID}:7-9`, UUID, ''])
    assert.throws(() => stateBefore(text), /^UsageError: Expected a GTID in the form/);
});

test('an earlier copy leads to the same end, but not over a gap', () => {
  const catalog = { ...CATALOG, copies: [...CATALOG.copies, copy('third', 460, 7.5)] };
  assert.deepEqual(ways('newest', catalog), [
    ['third', 'c'],
    ['second', 'c'],
  ]);
  assert.deepEqual(ways({ at: at(7.2) }, catalog), [['second', 'c']]);
});

test('a copy whose binlogs are gone can be restored as it is', () => {
  const [, second] = CATALOG.sections;
  const late = { ...CATALOG, sections: second === undefined ? [] : [second] };
  assert.deepEqual(rangesOf(late), [
    { from: at(1), to: at(1) },
    { from: at(7), to: at(9) },
  ]);
  assert.deepEqual(ways({ at: at(1) }, late), [['first']]);
});

const kept = (catalog: Catalog): readonly string[] =>
  copiesToKeep(catalog).map(({ snapshot }) => snapshot);

test('of the copies the last of each of seven days stays, and of each of four weeks', () => {
  const copies = Array.from({ length: 60 }, (_, day) => [
    copy(`${day}`, 1, day * 24),
    copy(`${day} later`, 1, day * 24 + 1),
  ]).flat();
  assert.deepEqual(
    kept({ ...CATALOG, copies, sections: [] }),
    [41, 48, 53, 54, 55, 56, 57, 58, 59].map((day) => `${day} later`),
  );
});

test('a new copy does not take away the hours before it, nor those before a gap', () => {
  const later = [copy('third', 460, 7.5), copy('fourth', 470, 8)];
  const catalog = { ...CATALOG, copies: [...CATALOG.copies, ...later] };
  assert.deepEqual(kept(catalog), ['first', 'second', 'fourth']);
  // On the eighth day the copies of the first one are no longer kept.
  const days = Array.from({ length: 7 }, (_, day) => copy(`day ${day}`, 480, 33 + day * 24));
  const week = { ...catalog, copies: [...catalog.copies, ...days] };
  assert.deepEqual(
    kept(week),
    days.map(({ snapshot }) => snapshot),
  );
});
