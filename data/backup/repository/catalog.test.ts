import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type BinlogFile,
  type Catalog,
  type Copy,
  type Target,
  copiesToKeep,
  gapsOf,
  latestOf,
  needsCopy,
  plansFor,
  rangesOf,
  stateBefore,
} from './catalog.ts';
import { withoutDiscarded } from './expiry.ts';

const UUID = 'bacdfb65-fa37-11f1-ad04-02fc00000001';
const HOUR = 3600 * 1000;
const at = (hour: number): number => Date.parse('2026-12-17T00:00:00Z') + hour * HOUR;

/**
 * Builds the catalog entry of a binlog file.
 * @param hours the commit times of the file's first and last transactions
 */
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

/** Two full backups, with a gap in the binlogs from 04:00 to 06:00 (transactions 301 to 400). */
const CATALOG: Catalog = {
  format: 1,
  settingsChanges: [],
  installation: [],
  predecessors: [],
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

/** Returns each restore plan as the name of its full backup followed by its binlogs. */
const ways = (target: Target, catalog = CATALOG): readonly (readonly string[])[] =>
  plansFor(catalog, target).map(({ copy: { snapshot }, files }) => [
    snapshot,
    ...files.map(({ name }) => name),
  ]);

test('the restorable range ends at a gap and resumes at the next full backup', () => {
  assert.deepEqual(rangesOf(CATALOG), [
    { from: at(1), to: at(4) },
    { from: at(7), to: at(9) },
  ]);
});

test('a gap in the binlogs has no end time until the next full backup is taken', () => {
  assert.deepEqual([gapsOf(CATALOG), needsCopy(CATALOG)], [[{ from: at(4), to: at(7) }], false]);
  const open = { ...CATALOG, copies: CATALOG.copies.slice(0, 1) };
  assert.deepEqual([gapsOf(open), needsCopy(open)], [[{ from: at(4), to: null }], true]);
});

test('a full backup is not used for point-in-time recovery if it contains changes that are in no binlog, or transactions that were later lost in a failover', () => {
  const undone = { ...CATALOG, undone: `${UUID}:450` };
  const other = { ...CATALOG, copies: [{ ...copy('held', 450, 7), variant: 'other' }] };
  for (const catalog of [undone, other]) {
    assert.deepEqual([ways({ at: at(8) }, catalog), needsCopy(catalog)], [[], true]);
  }
});

test('a restore uses the last full backup before the recovery target, plus binlogs up to the target', () => {
  assert.deepEqual(ways('newest'), [['second', 'c']]);
  assert.deepEqual(ways({ at: at(8.5) }), [['second', 'c']]);
  assert.deepEqual(ways({ at: at(3) }), [['first', 'a', 'b']]);
  assert.deepEqual(ways({ at: at(1.5) }), [['first', 'a']]);
  assert.deepEqual(ways({ before: `${UUID}:250` }), [['first', 'a', 'b']]);
  assert.deepEqual(ways({ before: `${UUID}:150` }), [['first', 'a']]);
});

test('finds no restore plan for a point in a binlog gap, before the first backup or after the last binlog', () => {
  const hours = [0.5, 5, 6.5, 10].map((hour) => ({ at: at(hour) }));
  const numbers = [60, 420, 999].map((number) => ({ before: `${UUID}:${number}` }));
  for (const target of [...hours, ...numbers]) assert.deepEqual(ways(target), []);
});

test('stateBefore accepts a single GTID and converts it to lowercase, and rejects any other text', () => {
  assert.deepEqual(stateBefore(`${UUID.toUpperCase()}:7`), { before: `${UUID}:7` });
  assert.deepEqual(stateBefore(`${UUID}:G1_0:7`), { before: `${UUID}:g1_0:7` });
  for (const text of ['2026-12-17T10:17:10Z', `${UUID}:7-9`, UUID, ''])
    assert.throws(() => stateBefore(text), /^UsageError: Expected a GTID in the form/);
});

test('a restore can fall back to earlier full backups, but not to one before a gap in the binlogs', () => {
  const catalog = { ...CATALOG, copies: [...CATALOG.copies, copy('third', 460, 7.5)] };
  assert.deepEqual(ways('newest', catalog), [
    ['third', 'c'],
    ['second', 'c'],
  ]);
  assert.deepEqual(ways({ at: at(7.2) }, catalog), [['second', 'c']]);
});

test('a full backup can still be restored to the time when it was taken after the binlogs have expired', () => {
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

test('retains daily full backups that span seven days, and the last of each of four weeks', () => {
  const copies = Array.from({ length: 60 }, (_, day) => [
    copy(`${day}`, 1, day * 24),
    copy(`${day} later`, 1, day * 24 + 1),
  ]).flat();
  assert.deepEqual(
    kept({ ...CATALOG, copies, sections: [] }),
    [41, 48, 52, 53, 54, 55, 56, 57, 58, 59].map((day) => `${day} later`),
  );
});

test('retention keeps the first full backup of each gapless binlog range, so that the start of the range stays restorable', () => {
  const later = [copy('third', 460, 7.5), copy('fourth', 470, 8)];
  const catalog = { ...CATALOG, copies: [...CATALOG.copies, ...later] };
  assert.deepEqual(kept(catalog), ['first', 'second', 'fourth']);
  // On the ninth day, the backups of the first day expire.
  const days = Array.from({ length: 8 }, (_, day) => copy(`day ${day}`, 480, 33 + day * 24));
  const week = { ...catalog, copies: [...catalog.copies, ...days] };
  assert.deepEqual(
    kept(week),
    days.map(({ snapshot }) => snapshot),
  );
});

test('a backup that is listed before its binary logs restores only the latest state', () => {
  const uploaded = {
    ...CATALOG,
    sections: CATALOG.sections.slice(0, 1),
    copies: [copy('old', 100, 1)],
  };
  const undone = `${UUID}:291-300`;
  const local = { ...uploaded, undone, copies: [copy('lagging', 250, 5)] };
  const catalog = withoutDiscarded(uploaded, local) ?? assert.fail();
  assert.deepEqual([rangesOf(catalog), plansFor(catalog, { at: at(5) })], [[], []]);
  assert.deepEqual([latestOf(catalog), catalog.undone], [at(4), undone]);
  assert.deepEqual(
    plansFor(catalog, 'newest').map((plan) => [plan.copy.snapshot, plan.files[0]?.name]),
    [['lagging', 'b']],
  );
  assert.equal(withoutDiscarded(uploaded, { ...local, copies: [] }), undefined);
});

test('discarding a backup also expires the last uploaded binary log, if a later backup has it', () => {
  const uploaded = { ...CATALOG, sections: CATALOG.sections.slice(0, 1) };
  const latest = copy('latest', 320, 5);
  for (const copies of [[copy('old', 100, 1)], [copy('old', 100, 1), latest]]) {
    const catalog = withoutDiscarded({ ...uploaded, copies }, { ...uploaded, copies: [latest] });
    assert.deepEqual(catalog?.sections, [{ before: `${UUID}:1-300`, until: at(4), files: [] }]);
    assert.deepEqual(ways('newest', catalog), [['latest']]);
  }
});
