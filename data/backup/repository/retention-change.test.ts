import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Catalog, type Copy, gapsOf, parseCatalog } from './catalog.ts';
import { afterCopy, expiryWarning, requestRetention } from './retention-change.ts';

const UUID = 'bacdfb65-fa37-11f1-ad04-02fc00000001';
/** Day 0 begins one of the retention's weeks. */
const at = (day: number): number => Date.parse('2026-12-17T02:30:00Z') + day * 86_400_000;
const copyOn = (day: number): Copy => ({
  snapshot: `${day}`,
  takenAt: at(day),
  provenAt: at(day),
  executed: `${UUID}:1-${day + 1}`,
  bytes: 1,
});
const daysOf = ({ copies }: Catalog) => copies.map(({ snapshot }) => Number(snapshot));
const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, n) => from + n);

const setTo = (catalog: Catalog, days: number, weeks: number, day: number): Catalog => ({
  ...catalog,
  retention: requestRetention(catalog, { days, weeks }, at(day)),
});
const backedUp = (catalog: Catalog, from: number, to: number): Catalog =>
  range(from, to).map(copyOn).reduce(afterCopy, catalog);

/** As 0.6.0 has stored it, without a retention. */
const EMPTY = parseCatalog('{"format":1,"undone":"","sections":[],"copies":[]}');
const LONG = backedUp(setTo(EMPTY, 35, 0, 0), 0, 59);

test('keeps the days and weeks of the settings', () => {
  assert.deepEqual(daysOf(LONG), range(24, 59));
  assert.deepEqual(daysOf(backedUp(setTo(EMPTY, 1, 3, 0), 0, 59)), [48, 55, 58, 59]);
  assert.deepEqual(daysOf(backedUp(EMPTY, 0, 59)), [41, 48, ...range(52, 59)]);
});

test('a shorter retention says what it will delete, and deletes that a day later', () => {
  const announced = setTo(LONG, 7, 0, 59.5);
  assert.deepEqual(expiryWarning(announced), {
    cause:
      'The shorter retention (days: 7, weeks: 0) applies at the first full backup after ' +
      '2027-02-15T14:30:00Z. It will delete 28 full backups, taken from 2027-01-12T02:30:00Z to ' +
      '2027-02-08T02:30:00Z, and end point-in-time recovery to times before 2027-02-09T02:30:00Z.',
    remedy:
      'To prevent that, set backup.retentionDays to 35 and backup.retentionWeeks to 0 before then.',
  });
  // A restart does not extend the notice.
  const waiting = setTo(backedUp(announced, 60, 60), 7, 0, 60.2);
  assert.deepEqual(daysOf(waiting), range(25, 60));
  assert.deepEqual(expiryWarning(waiting), expiryWarning(announced));
  const applied = backedUp(waiting, 61, 61);
  assert.deepEqual([daysOf(applied), expiryWarning(applied)], [range(54, 61), undefined]);
});

test('an undone change deletes nothing, and a further one gets its own notice', () => {
  const announced = setTo(LONG, 7, 0, 59.5);
  assert.equal(backedUp(setTo(announced, 35, 0, 60.6), 61, 61).copies.length, 36);
  assert.equal(backedUp(setTo(announced, 2, 0, 60.6), 61, 61).copies.length, 36);
});

test('a shorter retention that deletes nothing causes no warning', () => {
  assert.equal(expiryWarning(setTo(backedUp(EMPTY, 0, 0), 3, 4, 0.5)), undefined);
});

test('a longer retention does not report expired binary logs as gaps', () => {
  const sections = [{ before: `${UUID}:1-53`, files: [], until: at(59.5) }];
  const catalog = setTo({ ...backedUp(EMPTY, 0, 59), sections }, 35, 4, 59.5);
  assert.deepEqual([gapsOf(catalog), expiryWarning(catalog)], [[], undefined]);
});

test('an extra backup early in a day does not shorten the retention', () => {
  const nightly = range(0, 5).map((day) => ({ ...copyOn(day), takenAt: at(day + 0.875) }));
  const extra = { ...copyOn(6), takenAt: at(5.91) };
  assert.deepEqual(daysOf([...nightly, extra].reduce(afterCopy, setTo(EMPTY, 1, 0, 0))), [4, 5, 6]);
});
